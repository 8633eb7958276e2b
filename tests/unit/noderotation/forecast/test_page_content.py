"""What the page says about a cluster. Its layout is tested in tests/real/web."""

import html
import re

from tests.support.forecast.dumps import KEPT, Object, node, pod, policy, pool, run


def texts(pattern: str, *objects: Object) -> list[str]:
    """Return the text of each part of a three-day plan's page that matches the pattern."""
    page = run("plan --for 3d --output html", *objects).stdout
    parts = re.findall(pattern, page, re.DOTALL)
    return [" ".join(html.unescape(re.sub("<[^>]*>", " ", part)).split()) for part in parts]


VERDICT, CARDS = "<h1>.*?</h1>", "<article.*?</article>"
POOL_ROWS = '<tr>\n<th scope="row"><a class="ends".*?</tr>'
WINDOWS = '<span class="when">.*?</(?:summary|div)>'


def test_a_cause_in_several_pools_is_explained_once() -> None:
    nodes = (
        node("a", "20h", marks=KEPT),
        node("b", "30h", of="web", marks=KEPT),
        node("c", "300h", of="web", marks=KEPT),
    )
    (card,) = texts(CARDS, policy(), pool(), pool("web"), *nodes)
    assert "2 nodes will expire, warning for 1 node in NodePools api, web" in card
    assert card.count("kubectl annotate") == 1


def test_a_finding_about_several_pools_is_explained_once() -> None:
    (card,) = texts(CARDS, policy(minRotationChances=1), pool(), pool("web"))
    assert "Warning in NodePools api, web · KBelowTwo" in card
    assert "similar finding" not in card


def test_without_a_policy_the_page_shows_what_karpenter_does() -> None:
    world = (pool(), node("a", "10h"), node("b", "20h"), pod("web", "a"))
    assert texts(VERDICT, *world) == [
        "With Karpenter alone, 2 nodes will expire in the next 3d, 1 of them in working hours"
    ]
    alone, single = texts(CARDS, *world)
    assert "noderotation suggest" in alone
    assert "shop/web" in single
    assert texts(WINDOWS, *world) == [
        "Mon 02 Nov 10:00 UTC a working hours",
        "Mon 02 Nov 20:00 UTC b",
    ]


def test_the_verdict_does_not_hide_the_pools_that_no_policy_selects() -> None:
    selected = pool()
    selected["metadata"]["labels"] = {"tier": "api"}
    world = (
        policy(nodePoolSelector={"matchLabels": {"tier": "api"}}),
        *(selected, node("a", "40h")),
        *(pool("web"), node("b", "10h", of="web")),
    )
    assert texts(VERDICT, *world) == [
        "No node will expire in the next 3d, not counting 1 expiry in 1 NodePool without a policy"
    ]
    web, api = texts(POOL_ROWS, *world)
    assert "no policy 1 1 will expire 1 in working hours" in web
    assert "policy nightly 1 None will expire 1 rotation" in api


def test_a_window_counts_the_rotations_of_all_its_pools_and_the_nodes_left_waiting() -> None:
    nodes = [node(f"a{n}", "45h") for n in range(4)] + [node("b", "45h", of="web")]
    assert texts(WINDOWS, policy(), pool(), pool("web"), *nodes) == [
        "Mon 02 Nov 02:00-03:00 UTC in 2h · api, web 4 rotations, 1 waiting",
        "Tue 03 Nov 02:00-03:00 UTC in 1d2h · api 1 rotation",
        "Wed 04 Nov 02:00-03:00 UTC in 2d2h · api, web no rotations",
    ]


def test_a_pool_with_an_invalid_policy_is_shown_as_blocked() -> None:
    (row,) = texts(POOL_ROWS, policy(zone="Nowhere"), pool(), node("a", "20h"))
    assert "no valid policy 1 Blocked, 1 will expire" in row
