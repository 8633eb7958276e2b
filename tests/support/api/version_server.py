"""A server that answers every request as the API server answers `/version`."""

from http.server import BaseHTTPRequestHandler


class Version(BaseHTTPRequestHandler):
    """Answers every request with a small JSON object."""

    def do_GET(self) -> None:
        """Send the object."""
        self.wfile.write(b'HTTP/1.0 200 OK\r\nContent-Length: 13\r\n\r\n{"major":"1"}')
