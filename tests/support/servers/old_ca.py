"""Issues certificates like a cluster that was first created on Kubernetes 1.16 or earlier.

Neither the CA nor the certificates that it signs have a subject or authority key identifier.
"""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

PEM = serialization.Encoding.PEM


class OldCa:
    """A CA without key identifiers. ``file`` contains its certificate."""

    def __init__(self, folder: Path) -> None:
        """Create the CA, and write its certificate to ``folder``."""
        folder.mkdir(exist_ok=True)
        self._key = ec.generate_private_key(ec.SECP256R1())
        self.file = folder / "ca.crt"
        constraints = x509.BasicConstraints(ca=True, path_length=None)
        self.file.write_bytes(self._sign("kubernetes", self._key, constraints, days=1))

    def issue(self, *hosts: str, days: int = 1) -> Path:
        """Return a file with a key and a certificate for ``hosts`` that expires in ``days`` days."""
        key = ec.generate_private_key(ec.SECP256R1())
        names = x509.SubjectAlternativeName(
            x509.DNSName(host) if host[0].isalpha() else x509.IPAddress(ip_address(host))
            for host in hosts
        )
        private = key.private_bytes(
            PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        file = self.file.with_name(f"{x509.random_serial_number()}.pem")
        file.write_bytes(self._sign("kube-apiserver", key, names, days=days) + private)
        return file

    def _sign(
        self, name: str, key: ec.EllipticCurvePrivateKey, extension: x509.ExtensionType, days: int
    ) -> bytes:
        now = datetime.now(UTC)
        return (
            x509.CertificateBuilder()
            .subject_name(x509.Name.from_rfc4514_string(f"CN={name}"))
            .issuer_name(x509.Name.from_rfc4514_string("CN=kubernetes"))
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - timedelta(days=7))
            .not_valid_after(now + timedelta(days=days))
            .add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
            .sign(self._key, hashes.SHA256())
            .public_bytes(PEM)
        )
