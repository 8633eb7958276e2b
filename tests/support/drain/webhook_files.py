"""The settings that name the eviction webhook's files, for a server whose TLS is only pretended."""

from pathlib import Path

TOKEN_FILE = {"NODEROTATION_TOKEN_FILE": str(Path(__file__).with_name("token"))}
"""The file has the token with which the simulator's ``WEBHOOK_PATH`` ends."""
FILES = {
    **TOKEN_FILE,
    "NODEROTATION_TLS_CERT_FILE": "tls.crt",
    "NODEROTATION_TLS_KEY_FILE": "tls.key",
}
