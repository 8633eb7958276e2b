"""Builds a NodePool from the requirements of its template."""

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.selectors import Requirement

CPU, ZONE, ARCH = "karpenter.k8s.aws/instance-cpu", names.ZONE_LABEL, names.ARCH_LABEL
TYPE, GPU = names.INSTANCE_TYPE_LABEL, "karpenter.k8s.aws/instance-gpu-name"


def pool(*texts: str) -> Pool:
    words = (text.split() for text in texts)
    return Pool("api", requirements=tuple(Requirement(k, op, tuple(v)) for k, op, *v in words))
