"""Builds NodePools whose fields belong to the tools that have applied them."""

from hooks import names
from tests.support.forecast.dumps import Object
from tests.support.hook_calls.mergepatch import merged

BUDGETS: Object = {"f:spec": {"f:disruption": {"f:budgets": {}}}}
EXPIRE_AFTER: Object = {"f:spec": {"f:template": {"f:spec": {"f:expireAfter": {}}}}}
EVERYTHING: Object = merged(
    merged(BUDGETS, EXPIRE_AFTER),
    {"f:metadata": {"f:annotations": {f"f:{names.NODEPOOL_HASH_ANNOTATION}": {}}}},
)
"""What Terraform's kubernetes_manifest owns after an edit, although its manifest has none of it."""


def owned(manager: str, fields: Object, operation: str = "Apply") -> Object:
    return {"managedFields": [{"manager": manager, "operation": operation, "fieldsV1": fields}]}
