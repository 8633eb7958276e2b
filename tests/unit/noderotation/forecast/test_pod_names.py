"""The name of a Pod reveals its workload."""

import pytest

from noderotation.forecast.history.pod_names import owners_of_pod

LONG = "a" * 55
WORKLOADS = (
    "Deployment shop/web",
    "Deployment shop/web-admin",
    "StatefulSet shop/db",
    "Rollout shop/cart",
    f"Deployment shop/{LONG}",
    f"Deployment shop/b{LONG}long",
)


@pytest.mark.parametrize(
    ("pod", "owner"),
    [
        ("shop/web-5d8f7c9b6-x7k2p", "Deployment shop/web"),
        ("Pod shop/web-admin-5d8f7c9b6-x7k2p", "Deployment shop/web-admin"),
        ("shop/db-12", "StatefulSet shop/db"),
        ("shop/cart-5d8f7c9b6-x7k2p", "Rollout shop/cart"),
        (f"shop/{LONG}-5dx7k2p", f"Deployment shop/{LONG}"),
        (f"shop/b{LONG}lox7k2p", f"Deployment shop/b{LONG}long"),
        ("other/web-5d8f7c9b6-x7k2p", None),
        ("shop/web-api-5d8f7c9b6-x7k2p", None),
        ("shop/web-2", None),
        ("shop/db-backup", None),
    ],
)
def test_the_owner_of_a_pod(pod: str, owner: str | None) -> None:
    assert owners_of_pod(pod, WORKLOADS) == ([owner] if owner else [])
