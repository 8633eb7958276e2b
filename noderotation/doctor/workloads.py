"""Reads the image, the settings and the Pods of a Deployment or StatefulSet."""

from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Final

from hooks import settings
from hooks.cluster.dry_run import DryRunClient
from hooks.cluster.errors import NotFound, NotServed
from hooks.cluster.resources import PODS, UNFINISHED, Resource
from hooks.cluster.responses import Json
from hooks.protocol.core_shapes import SelectorShape
from hooks.protocol.placement import selector
from hooks.rotation.model.selectors import Selector, format_selector
from noderotation.doctor.results import CannotCheck

CONFIGMAPS: Final = Resource("/api/v1", "configmaps")
MAX_PODS: Final = 20


def find(client: DryRunClient, path: str) -> Json | None:
    """Return the object at an API path, or None if the object or its kind does not exist."""
    try:
        return client.get(path)
    except NotFound, NotServed:
        return None


def selector_text(shape: SelectorShape | None) -> str:
    """Return the JSON of a label selector in the syntax of ``kubectl --selector``."""
    return format_selector(selector(shape) or Selector())


@dataclass(frozen=True)
class Workload:
    """A Deployment or StatefulSet in the cluster. Its Pods are read when they are first needed."""

    client: DryRunClient
    manifest: Json
    container_names: tuple[str, ...] = ("hooks", "eviction")
    """The names that the container of the program can have."""

    @property
    def name(self) -> str:
        """The name of the workload."""
        return str(self.manifest["metadata"]["name"])

    @property
    def namespace(self) -> str:
        """The namespace of the workload."""
        return str(self.manifest["metadata"]["namespace"])

    @property
    def pod_spec(self) -> Json:
        """The ``spec`` of the workload's Pod template."""
        return dict(self.manifest["spec"]["template"]["spec"])

    @property
    def container(self) -> Json:
        """The container that runs the program, as opposed to a sidecar."""
        containers: list[Json] = self.pod_spec["containers"]
        return next(
            (one for one in containers if one["name"] in self.container_names), containers[0]
        )

    @property
    def image_tag(self) -> str:
        """The tag of the container's image, or "" if the image has none."""
        return str(self.container["image"]).partition("@")[0].rpartition("/")[2].partition(":")[2]

    @property
    def user(self) -> str:
        """The user name of the workload's ServiceAccount."""
        account = self.pod_spec.get("serviceAccountName") or "default"
        return f"system:serviceaccount:{self.namespace}:{account}"

    @cached_property
    def pods(self) -> list[Json]:
        """The workload's Pods that have not finished and are not being deleted."""
        pods = self.client.first(
            PODS.collection_path(self.namespace),
            MAX_PODS,
            labels=selector_text(self.manifest["spec"]["selector"]),
            fields=UNFINISHED,
        )
        return [pod for pod in pods if not pod["metadata"].get("deletionTimestamp")]

    @property
    def ready_pods(self) -> list[Json]:
        """The workload's Pods that are Ready."""
        return [
            pod
            for pod in self.pods
            if any(
                (condition["type"], condition["status"]) == ("Ready", "True")
                for condition in pod.get("status", {}).get("conditions") or ()
            )
        ]

    @property
    def ready_since(self) -> datetime:
        """The time since which the workload has had one of its Ready Pods. There must be one."""
        return min(
            datetime.fromisoformat(
                condition.get("lastTransitionTime") or pod["metadata"]["creationTimestamp"]
            )
            for pod in self.ready_pods
            for condition in pod["status"]["conditions"]
            if condition["type"] == "Ready"
        )

    @property
    def has_restarted(self) -> bool:
        """Whether a container in one of the workload's Pods has been restarted."""
        return any(
            status.get("restartCount")
            for pod in self.pods
            for status in pod.get("status", {}).get("containerStatuses") or ()
        )

    def port(self, name: str, default: int) -> str:
        """Return the number of the container's port with this name."""
        ports = {one.get("name"): one["containerPort"] for one in self.container.get("ports") or ()}
        return str(ports.get(name, default))

    def flag(self, name: str) -> str | None:
        """Return the value of a flag on the container's command line, or None if the flag is not set."""
        words = [*(self.container.get("command") or ()), *(self.container.get("args") or ())]
        value = None
        for word, following in zip(words, [*words[1:], None], strict=False):
            if word == name:
                value = following
            elif word.startswith(f"{name}="):
                value = word.partition("=")[2]
        return value

    def setting(self, option: settings.Option) -> str:
        """Return the text of a server setting as the container gets it, or "" if it is not set."""
        if value := self.flag(option.flag):
            return value
        for entry in reversed(self.container.get("env") or ()):
            if entry["name"] == option.variable:
                return self._value_of(entry)
        for source in reversed(self.container.get("envFrom") or ()):
            prefix = source.get("prefix") or ""
            if not option.variable.startswith(prefix):
                continue
            if "configMapRef" not in source:
                raise self._unknown(option.variable)
            data = self._config_map(source["configMapRef"]["name"])
            if (key := option.variable.removeprefix(prefix)) in data:
                return str(data[key])
        return ""

    def _value_of(self, entry: Json) -> str:
        source = entry.get("valueFrom")
        if not source:
            return str(entry.get("value") or "")
        if reference := source.get("configMapKeyRef"):
            return str(self._config_map(reference["name"]).get(reference["key"], ""))
        if source.get("fieldRef", {}).get("fieldPath") == "metadata.namespace":
            return self.namespace
        raise self._unknown(entry["name"])

    def _config_map(self, name: str) -> Json:
        found = find(self.client, CONFIGMAPS.object_path(name, self.namespace))
        return (found or {}).get("data") or {}

    def _unknown(self, variable: str) -> CannotCheck:
        return CannotCheck(
            f"The Deployment {self.name} may take {variable} from a Secret or from a field of its "
            "Pods, which this command does not read.",
            f"Set {variable} directly in the Deployment, or in a ConfigMap.",
        )
