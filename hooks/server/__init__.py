"""This package is the HTTP server: gunicorn with one worker process and a pool of threads.

The worker reads each request completely before a thread handles it, so a slow client cannot occupy a
thread. A connection passes through the modules in this order:

- :mod:`hooks.server.process` configures and starts gunicorn. :mod:`hooks.server.logs` formats its log.
- :mod:`hooks.server.listening` opens the listening sockets.
- :mod:`hooks.server.handshakes` performs TLS handshakes, using :mod:`hooks.server.certificates`.
- :mod:`hooks.server.worker` reads requests in the event loop.
- :mod:`hooks.server.incoming` detects when a request is complete.
- :mod:`hooks.server.threads` runs the application on complete requests, and the jobs that remain afterwards.
- :mod:`hooks.server.lingering` closes connections without losing the response.
- :mod:`hooks.server.limits` selects the connections to close when there are too many.
"""
