"""The WSGI application that serves the hooks over HTTP. This is the only package that uses Flask.

``routes`` creates the application, ``checks`` validates incoming requests, and ``errors`` turns
exceptions into HTTP responses.
"""
