"""What Pods wish of their nodes, as parts of a Pod's spec."""

from tests.support.scenarios.stage import Object

HOST = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
CAPACITY = "karpenter.sh/capacity-type"
CPU = "karpenter.kwok.sh/instance-cpu"
FAMILY = "karpenter.kwok.sh/instance-family"
LICENCE = "example.com/licence"
DRIVER = "disks.example.com"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def rule(key: str, operator: str, *values: str) -> Object:
    """One requirement on a label."""
    return {"key": key, "operator": operator, **({"values": list(values)} if values else {})}


def on_any_of(*rules: Object) -> Object:
    """A node affinity with a term for each rule."""
    return {"affinity": {"nodeAffinity": {REQUIRED: _terms(*rules)}}}


def apart_from(labels: Object, key: str = HOST, **term: object) -> Object:
    """An anti-affinity to the Pods with these labels."""
    return {"affinity": {"podAntiAffinity": {REQUIRED: [_pods(labels, key) | term]}}}


def preferably_apart_from(labels: Object, key: str = HOST, **term: object) -> Object:
    """Return a preferred anti-affinity to the Pods with these labels."""
    weighted = {"weight": 100, "podAffinityTerm": _pods(labels, key) | term}
    return {"affinity": {"podAntiAffinity": {PREFERRED: [weighted]}}}


def beside(labels: Object, key: str = HOST, **term: object) -> Object:
    """An affinity to the Pods with these labels."""
    return {"affinity": {"podAffinity": {REQUIRED: [_pods(labels, key) | term]}}}


def spread(labels: Object, key: str = HOST, **more: object) -> Object:
    """A spread constraint that must hold."""
    hard = {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    return {"topologySpreadConstraints": [_pods(labels, key) | hard | more]}


def mounting(claim: str) -> Object:
    """The volume of a PersistentVolumeClaim."""
    return {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]}


def zonal_volume(name: str, zone: str, namespace: str = "default") -> tuple[Object, Object]:
    """A PersistentVolume in one zone, and the claim that is bound to it."""
    both = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    size, claim = {"storage": "1Gi"}, {"name": name, "namespace": namespace}
    disk = {
        "capacity": size,
        "claimRef": claim,
        "csi": {"driver": DRIVER, "volumeHandle": name},
        "nodeAffinity": {"required": _terms(rule(ZONE, "In", zone))},
    }
    wish = {"volumeName": name, "resources": {"requests": size}}
    return (
        {
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": name},
            "spec": both | disk,
        },
        {
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "metadata": claim,
            "spec": both | wish,
        },
    )


def _terms(*rules: Object) -> Object:
    return {"nodeSelectorTerms": [{"matchExpressions": [one]} for one in rules]}


def _pods(labels: Object, key: str) -> Object:
    return {"labelSelector": {"matchLabels": labels}, "topologyKey": key}
