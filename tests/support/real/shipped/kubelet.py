"""Processes for the Pods that KWOK only says are running.

Of each server the newest Pod is run as its spec says: command, variables, user, Secrets and service
account, in the image's read-only root file system. Metacontroller runs on the machine, with its
Pod's service account. There is no network of Pods: each server listens on a loopback address.
"""

import base64
import json
import random
import re
import shutil
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import urlsplit

from tests.support.real.e2e.api import Object
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.processes import Child, free_ports
from tests.support.real.e2e.programs import metacontroller
from tests.support.real.shipped.image import NAME, Image
from tests.support.real.shipped.shell import Failed, output
from tests.support.repository.manifest_files import EVICTION, HOOKS, SYSTEM

ENGINE = "metacontroller"
CONTAINER = """
root=$1 volumes=$2 user=$3; shift 3
mount --bind -o ro "$root" "$root"
mount --bind -o ro "$volumes" "$root/run"
mount --rbind /dev "$root/dev"
mount -t tmpfs -o size=16m tmp "$root/tmp"
exec chroot "$root" setpriv --reuid="$user" --regid="$user" --clear-groups --nnp --pdeathsig=KILL "$@"
"""
WITH_HOSTS = 'mount --bind "$1" /etc/hosts; shift; exec "$@"'
"""Like CONTAINER, for a mount namespace of the process's own."""


class Kubelet:
    """``running`` has the Pod's UID and the process of each server's account, and of ``ENGINE``."""

    def __init__(self, plane: ControlPlane, image: Image, kubectl: Path) -> None:
        self.running: dict[str, tuple[str, Child]] = {}
        self.hooks = f"127.78.{random.randrange(256)}.{random.randrange(1, 255)}"
        self.other_images: dict[str, Image] = {}
        """The images of other releases, by tag. Every other tag runs the checkout's image."""
        self._plane = plane
        self._image = image
        self._kubectl = (kubectl, f"--kubeconfig={plane.kubeconfig}")

    @contextmanager
    def working(self) -> Iterator[None]:
        """Follow the Pods until the end of ``with``."""
        end = threading.Event()

        def work() -> None:
            try:
                while not end.wait(0.5):
                    self._follow()
            finally:
                for _, child in self.running.values():
                    child.kill()

        with ThreadPoolExecutor(1) as worker:
            done = worker.submit(work)
            try:
                yield
            finally:
                end.set()
                done.result()

    def _follow(self) -> None:
        pods = self._plane.api.find(
            "Pod",
            labelSelector=f"app.kubernetes.io/name in (noderotation, {ENGINE})",
            fieldSelector="status.phase=Running",
        )
        newest = {
            ENGINE if container["name"] == ENGINE else pod["spec"]["serviceAccountName"]: pod
            for pod in sorted(pods, key=lambda pod: pod["metadata"]["creationTimestamp"])
            if "deletionTimestamp" not in pod["metadata"]
            for container in pod["spec"]["containers"]
        }
        for account, (uid, child) in list(self.running.items()):
            wanted = account in newest and newest[account]["metadata"]["uid"] == uid
            if not (wanted and child.running):
                del self.running[account]
                child.kill()
        for account in newest.keys() & {ENGINE, HOOKS, EVICTION} - self.running.keys():
            pod = newest[account]
            # As on a node, a Pod waits for its Secret, its account and its image.
            with suppress(Failed):
                child = self._engine(pod) if account == ENGINE else self._server(pod)
                self.running[account] = pod["metadata"]["uid"], child

    def _engine(self, pod: Object) -> Child:
        plane, token = (
            self._plane,
            self._token(pod["metadata"]["namespace"], pod["spec"]["serviceAccountName"]),
        )
        container = pod["spec"]["containers"][-1]
        hosts, token_file = plane.logs / "hosts", plane.logs / "engine.token"
        hosts.write_text(f"{self.hooks} {HOOKS}.{SYSTEM}.svc\n")
        token_file.write_text(token)
        if real := metacontroller():
            metrics, probes = free_ports(2)
            command = [
                str(real),
                *container.get("args", ()),
                f"--kubeconfig={plane.credentials.kubeconfig_of(ENGINE, token)}",
                "--discovery-interval=2s",
                f"--metrics-address=127.0.0.1:{metrics}",
                f"--health-probe-bind-address=127.0.0.1:{probes}",
            ]
        else:
            command = [
                *(sys.executable, "-m", "noderotation.simulator.cluster.metacontroller"),
                *(f"--server={plane.url}", f"--token-file={token_file}", f"--ca-file={plane.ca}"),
                "--controller=node-rotation",
                "--controller=rotation-policy",
                "--controller=graceful-drain",
            ]
        variables = self._engine_variables(container)
        command = ["env", *(f"{name}={value}" for name, value in variables.items()), *command]
        return Child(ENGINE, _unshared(WITH_HOSTS, str(hosts), *command), plane.logs)

    def _engine_variables(self, container: Object) -> dict[str, str]:
        """Return Metacontroller's environment, with Secrets and ``$(NAME)`` references resolved."""
        found: dict[str, str] = {}
        for one in container.get("env", ()):
            if source := one.get("valueFrom", {}).get("secretKeyRef"):
                encoded = self._field(f"secret/{source['name']}", f".data.{source['key']}", ENGINE)
                found[one["name"]] = base64.b64decode(encoded).decode()
            else:
                found[one["name"]] = re.sub(
                    r"\$\((\w+)\)", lambda name: found[name[1]], one["value"]
                )
        return found

    def _server(self, pod: Object) -> Child:
        spec = pod["spec"]
        account, container = spec["serviceAccountName"], spec["containers"][0]
        if not container["image"].startswith(f"{NAME}:"):
            raise Failed(f"no image {container['image']}")
        image = self.other_images.get(container["image"].rpartition(":")[2], self._image)
        bind = f"{self.hooks}:8080"
        if account == EVICTION:
            address = self._field(f"service/{EVICTION}", ".spec.clusterIP")
            bind = f"{address}:8443,{address}:8080"
        command = _unshared(
            CONTAINER,
            str(image.root),
            str(self._volumes(pod)),
            str(spec["securityContext"]["runAsUser"]),
            *("env", "--ignore-environment", *image.config["Env"]),
            *self._variables(container),
            "KUBERNETES_SERVICE_HOST=127.0.0.1",
            f"KUBERNETES_SERVICE_PORT={urlsplit(self._plane.url).port}",
            f"NODEROTATION_BIND={bind}",
            *container["command"],
        )
        return Child(account, command, self._plane.logs)

    def _variables(self, container: Object) -> Iterator[str]:
        for one in container["env"]:
            match one.get("valueFrom"):
                case {"configMapKeyRef": {"name": name, "key": key}}:
                    with suppress(Failed):
                        yield f"{one['name']}={self._field(f'configmap/{name}', f'.data.{key}')}"
                case {"fieldRef": {"fieldPath": "metadata.namespace"}}:
                    yield f"{one['name']}={SYSTEM}"
                case _:
                    yield f"{one['name']}={one.get('value', '')}"

    def _volumes(self, pod: Object) -> Path:
        """What the container sees as /var/run."""
        spec = pod["spec"]
        run: Path = self._plane.logs / pod["metadata"]["name"]
        mounts = {one["name"]: one["mountPath"] for one in spec["containers"][0]["volumeMounts"]}
        for volume in (one for one in spec["volumes"] if "emptyDir" not in one):
            folder = run / Path(mounts[volume["name"]]).relative_to("/var/run")
            folder.mkdir(parents=True, exist_ok=True)
            secret = volume.get("secret")
            if secret and secret.get("optional"):
                data = "{}"
                with suppress(Failed):
                    data = self._field(f"secret/{secret['secretName']}", ".data")
                for name, value in json.loads(data).items():
                    (folder / name).write_bytes(base64.b64decode(value))
            elif secret:
                for item in secret["items"]:
                    key = item["key"].replace(".", r"\.")
                    value = self._field(f"secret/{secret['secretName']}", f".data.{key}")
                    (folder / item["path"]).write_bytes(base64.b64decode(value))
            else:
                (folder / "token").write_text(self._token(SYSTEM, spec["serviceAccountName"]))
                shutil.copyfile(self._plane.ca, folder / "ca.crt")
        return run

    def _field(self, thing: str, path: str, namespace: str = SYSTEM) -> str:
        return output(*self._kubectl, "get", thing, f"-n={namespace}", f"-o=jsonpath={{{path}}}")

    def _token(self, namespace: str, account: str) -> str:
        return output(
            *self._kubectl, "create", "token", account, f"-n={namespace}", "--duration=8h"
        )


def _unshared(script: str, *arguments: str) -> list[str]:
    return ["unshare", "--mount", "sh", "-ec", script, "sh", *arguments]
