"""A real image registry on loopback, and the images that the tests push to it.

Three addresses serve the same images: a fast one, a throttled one, and one that requires a password.
"""

import base64
import hashlib
import io
import json
import random
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests

from tests.support.real.e2e.api import Object
from tests.support.real.e2e.processes import Child, answers, free_ports
from tests.support.real.node import layout
from tests.support.real.node.throttle import throttled
from tests.support.real.shipped.shell import output

MEGABYTE = 1_000_000
RATE = 10 * MEGABYTE
"""Bytes per second of the throttled address."""
OCI = "application/vnd.oci.image"
MANIFEST = f"{OCI}.manifest.v1+json"
USER, PASSWORD = "tester", "only-for-tests"
PASSWORD_HASH = "$2b$04$7s9aDngdH12KWUR8ndhxCellO8dAWx5YiEDCCztU5Qfi4QGehhLHa"  # noqa: S105
"""The registry accepts only bcrypt hashes."""


@dataclass(frozen=True)
class Registry:
    """``fast``, ``slow`` and ``private`` are the host and port with which an image name begins."""

    fast: str
    slow: str
    private: str

    def push_layout(self, name: str, folder: Path) -> None:
        """Push the image in an OCI image layout as ``name:1``."""

        def blob(descriptor: Object) -> bytes:
            digest: str = descriptor["digest"]
            return (folder / "blobs" / digest.replace(":", "/")).read_bytes()

        (entry,) = json.loads((folder / "index.json").read_text())["manifests"]
        manifest = json.loads(blob(entry))
        for descriptor in (manifest["config"], *manifest["layers"]):
            self._push_blob(name, blob(descriptor))
        self._push_manifest(name, manifest)

    def push_sleeper(self, name: str, arguments: Sequence[str] = (), megabytes: int = 0) -> None:
        """Push ``name:1``, which runs the sleeper as ``/pause`` and has ``megabytes`` of random data."""
        files = {
            "pause": (layout.folder() / layout.SLEEPER).read_bytes(),
            "data": name.encode() + b"".join(random.randbytes(MEGABYTE) for _ in range(megabytes)),
        }
        self.push_files(name, files, ["/pause", *arguments])

    def push_program(self, name: str, program: Path) -> None:
        """Push ``name:1``, which has only this statically linked program."""
        self.push_files(name, {name: program.read_bytes()}, [f"/{name}"])

    def push_files(
        self, name: str, files: dict[str, bytes], entrypoint: list[str], tag: str = "1"
    ) -> None:
        """Push an image that has only these files."""
        layer = self._push_blob(name, _archive(files)) | {"mediaType": f"{OCI}.layer.v1.tar"}
        settings = {
            "os": "linux",
            "architecture": output("dpkg", "--print-architecture"),
            "config": {"Entrypoint": entrypoint, "User": "65535:65535"},
            "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]},
        }
        config = self._push_blob(name, json.dumps(settings).encode())
        config["mediaType"] = f"{OCI}.config.v1+json"
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": [layer]}
        self._push_manifest(name, manifest, tag)

    def push_variants(self, name: str, count: int) -> list[str]:
        """Push ``count`` images that share the sleeper's layer, and return their ``latest`` tags."""
        self.push_sleeper(name)
        manifest = _call("GET", f"{self._url(name)}/manifests/1").json()
        settings = _call("GET", f"{self._url(name)}/blobs/{manifest['config']['digest']}").json()
        variants = [f"{name}-{number:02}" for number in range(count)]
        for variant in variants:
            mount = f"mount={manifest['layers'][0]['digest']}&from={name}"
            _call("POST", f"{self._url(variant)}/blobs/uploads/?{mount}")
            content = json.dumps(settings | {"author": variant}).encode()
            manifest["config"] |= self._push_blob(variant, content)
            _call("PUT", f"{self._url(variant)}/manifests/latest", json.dumps(manifest).encode())
        return [f"{self.fast}/{variant}:latest" for variant in variants]

    def delete(self, name: str) -> None:
        """Delete ``name:1``, as a registry's retention policy would."""
        manifests = f"{self._url(name)}/manifests"
        digest = _call("HEAD", f"{manifests}/1").headers["Docker-Content-Digest"]
        _call("DELETE", f"{manifests}/{digest}")

    @contextmanager
    def without(self, name: str) -> Iterator[None]:
        """Remove ``name:latest`` until the end of ``with``."""
        manifests = f"{self._url(name)}/manifests"
        manifest = _call("GET", f"{manifests}/latest")
        _call("DELETE", f"{manifests}/{manifest.headers['Docker-Content-Digest']}")
        yield
        _call("PUT", f"{manifests}/latest", manifest.content)

    def pull_secret(self, name: str, namespace: str) -> Object:
        """Return a Secret with the password of the private address."""
        auth = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        content = json.dumps({"auths": {self.private: {"auth": auth}}})
        return {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": namespace},
            "type": "kubernetes.io/dockerconfigjson",
            "stringData": {".dockerconfigjson": content},
        }

    def _url(self, name: str) -> str:
        return f"http://{self.fast}/v2/{name}"

    def _push_blob(self, name: str, content: bytes) -> Object:
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        upload = _call("POST", f"{self._url(name)}/blobs/uploads/").headers["Location"]
        _call("PUT", f"{upload}&digest={digest}", content, "application/octet-stream")
        return {"digest": digest, "size": len(content)}

    def _push_manifest(self, name: str, manifest: Object, tag: str = "1") -> None:
        _call("PUT", f"{self._url(name)}/manifests/{tag}", json.dumps(manifest).encode())


@contextmanager
def running_registry() -> Iterator[Registry]:
    """Run the registry until the end of ``with``."""
    fast, private = free_ports(2)
    passwords = layout.folder() / "htpasswd"
    passwords.write_text(f"{USER}:{PASSWORD_HASH}\n")
    auth = {"htpasswd": {"realm": "tests", "path": str(passwords)}}
    with ExitStack() as running:
        running.callback(start_registry("registry", fast).stop)
        running.callback(start_registry("private", private, auth=auth).stop)
        slow = running.enter_context(throttled(fast, RATE))
        yield Registry(*(f"127.0.0.1:{port}" for port in (fast, slow, private)))


def start_registry(name: str, port: int, **more_settings: object) -> Child:
    """Start a registry process, and return it once it serves. All such processes have the same images."""
    storage = {"rootdirectory": str(layout.folder() / "registry")}
    settings = {
        "version": "0.1",
        "storage": {"filesystem": storage, "delete": {"enabled": True}},
        "http": {"addr": f"127.0.0.1:{port}"},
        **more_settings,
    }
    file = layout.folder() / f"{name}.json"
    file.write_text(json.dumps(settings))
    child = Child(name, ("docker-registry", "serve", str(file)), layout.folder())
    try:
        child.await_healthy(answers(f"http://127.0.0.1:{port}/"))
    except BaseException:
        child.stop()
        raise
    return child


def _call(method: str, url: str, body: bytes = b"", kind: str = MANIFEST) -> requests.Response:
    with requests.Session() as session:
        session.trust_env = False
        headers = {"Accept": MANIFEST, "Content-Type": kind}
        answer = session.request(method, url, data=body, headers=headers, timeout=120)
    answer.raise_for_status()
    return answer


def _archive(files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()
