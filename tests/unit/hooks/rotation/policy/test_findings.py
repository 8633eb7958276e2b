"""Every finding: when it is there, when it isn't, and that its message says what to change."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from fractions import Fraction

import pytest

from hooks.rotation.model.codes import Code, Finding
from hooks.rotation.model.images import PrePull
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.policy import Exclusion, InvalidPolicy, Policy, Window
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.feasibility import short_leads
from hooks.rotation.policy.findings import fatal_findings, findings, policy_findings
from hooks.rotation.policy.schedule import compute_schedule
from hooks.rotation.policy.timetable import Timetable


def utc(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


def span(days: float = 0, **parts: float) -> timedelta:
    return timedelta(days=days, **parts)


NOW = utc("2026-11-29T22:00")
POOL = Pool("api", expire_after=span(14), termination_grace_period=span(hours=1))
AUTO_MODE = replace(POOL, auto_mode=True)
WED_SAT = (Window("Asia/Tokyo", frozenset({2, 5}), 120, 360),)
SATURDAY = (Window("Asia/Tokyo", frozenset({5}), 120, 360),)
ALWAYS = (Window("UTC", frozenset(range(7)), 0, 1440),)
WORKED = Policy("api", Selector(), WED_SAT)


DAY, FORTNIGHT, HOUR = span(1), span(14), span(hours=1)


def claims(
    count: int = 1,
    age: timedelta = DAY,
    expire_after: timedelta | None = FORTNIGHT,
    grace: timedelta | None = HOUR,
    deleting_since: datetime | None = None,
) -> tuple[Claim, ...]:
    return tuple(
        Claim(
            f"c-{number:02}",
            f"u-{number}",
            NOW - age,
            deleting_since=deleting_since,
            expire_after=expire_after,
            termination_grace_period=grace,
        )
        for number in range(count)
    )


def found(
    policy: Policy = WORKED, pool: Pool = POOL, nodes: tuple[Claim, ...] = ()
) -> tuple[Finding, ...]:
    return bare(findings(Timetable(policy, pool, NOW), nodes, NOW))


def bare(results: tuple[Finding, ...]) -> tuple[Finding, ...]:
    """Return the findings without the warning about drift, which has a test of its own."""
    return tuple(
        replace(each, message=each.message.partition(" A template change drifts")[0])
        for each in results
    )


def codes(policy: Policy = WORKED, pool: Pool = POOL, nodes: tuple[Claim, ...] = ()) -> list[str]:
    return [finding.code for finding in found(policy, pool, nodes)]


def test_the_codes_and_their_order_are_fixed() -> None:
    assert [code.value for code in Code] == [
        "NoWindows",
        "KBelowOne",
        "ANonPositive",
        "OverrideNonPositive",
        "OverrideGBelowOne",
        "KBelowTwo",
        "AVeryAggressive",
        "TGPUnset",
        "HardCapExceeded",
        "RetryBackoffShort",
        "DrainEstimateAboveTGP",
        "ProvisioningEstimateAboveReadyTimeout",
        "PrePullIneffective",
        "DeregistrationIneffective",
        "ThroughputBelowArrival",
        "ThroughputBurstShortfall",
        "RotationSpansNextWindow",
        "OverrideGBelowK",
        "ZoneNotReplicated",
        "NoHeadroom",
        "ExclusionShortensLead",
        "ShortLead",
        "TooFewWindows",
        "ExclusionOutlastsNodes",
        "MaxAgeTooShort",
        "MaxAgeWithoutReserve",
    ]


def test_the_worked_example_has_none() -> None:
    assert found(nodes=claims(5)) == ()


def test_the_fatal_example_gives_only_the_cause() -> None:
    policy = replace(WORKED, windows=SATURDAY)
    expected = (
        Finding(
            "fatal",
            "ANonPositive",
            "The expireAfter of NodePool api (14d) is too short for the maintenance windows. A "
            "node must live through 2 window(s) (minRotationChances), and windows open up to 7d "
            "apart. The rotation itself can take another 1h17m. Raise expireAfter above 337h17m, "
            "or add windows so that they open less than 6d23h21m30s apart, or lower "
            "minRotationChances to 1, or "
            "set ageThreshold to calendar, which uses the windows that each node has.",
        ),
    )
    assert found(policy, nodes=claims(40)) == expected
    assert fatal_findings(policy, POOL, compute_schedule(policy, POOL, NOW)) == expected


@pytest.mark.parametrize(
    ("policy", "pool", "advice"),
    [
        pytest.param(
            replace(WORKED, windows=(Window("UTC", frozenset(range(5)), 120, 360),)),
            replace(POOL, expire_after=span(2)),
            # E 48h, weekdays only, P 3d; even one window a lifetime isn't sure.
            "Raise expireAfter above 145h17m, or add windows so that they open less than 23h21m30s "
            "apart, or "
            "set ageThreshold to calendar, which uses the windows that each node has.",
            id="weekdays only",
        ),
        pytest.param(
            WORKED,
            replace(POOL, expire_after=span(hours=1)),
            "Raise expireAfter above 193h17m.",
            id="shorter than one rotation",
        ),
        pytest.param(
            replace(WORKED, windows=ALWAYS),
            replace(POOL, expire_after=span(hours=1, minutes=19)),
            "Raise expireAfter above 1h19m, or lower minRotationChances to 1.",
            id="never closed: no more windows to add",
        ),
    ],
)
def test_the_advice_names_only_what_helps(policy: Policy, pool: Pool, advice: str) -> None:
    (finding,) = found(policy, pool)
    assert (finding.severity, finding.code) == ("fatal", "ANonPositive")
    assert finding.message.split(" can take another 1h17m. ")[1] == advice


EXPLICIT = replace(WORKED, age_threshold=span(3))


@pytest.mark.parametrize(
    ("policy", "pool", "expected"),
    [
        pytest.param(
            replace(WORKED, windows=()),
            POOL,
            [
                (
                    "NoWindows",
                    (
                        "The maintenance windows never open. Add an entry with at least one day to "
                        "maintenanceWindows."
                    ),
                )
            ],
            id="no windows",
        ),
        pytest.param(
            replace(WORKED, windows=(Window("UTC", frozenset(), 0, 60),), chances=0),
            POOL,
            [
                (
                    "NoWindows",
                    (
                        "The maintenance windows never open. Add an entry with at least one day to "
                        "maintenanceWindows."
                    ),
                ),
                (
                    "KBelowOne",
                    (
                        "minRotationChances is 0, but each node needs at least one maintenance window. "
                        "Set minRotationChances to 1 or more (2 is recommended)."
                    ),
                ),
            ],
            id="all of them are told",
        ),
        pytest.param(
            replace(WORKED, age_threshold=span(hours=-1)),
            POOL,
            [
                (
                    "OverrideNonPositive",
                    (
                        "ageThreshold is -1h, but must be greater than zero. Set ageThreshold to a "
                        "positive duration, or remove it."
                    ),
                )
            ],
            id="negative explicit age",
        ),
        pytest.param(
            replace(WORKED, age_threshold=span()),
            POOL,
            [
                (
                    "OverrideNonPositive",
                    (
                        "ageThreshold is 0s, but must be greater than zero. Set ageThreshold to a "
                        "positive duration, or remove it."
                    ),
                )
            ],
            id="zero explicit age",
        ),
        pytest.param(
            replace(WORKED, age_threshold=span(13)),
            POOL,
            [
                (
                    "OverrideGBelowOne",
                    (
                        "Nodes of NodePool api may expire before a maintenance window opens for "
                        "their rotation. The ageThreshold (13d) is too close to the NodePool's "
                        "expireAfter (14d). Lower ageThreshold to 238h43m or less, or set it to "
                        "auto."
                    ),
                )
            ],
            id="explicit age too late",
        ),
        pytest.param(
            EXPLICIT,
            replace(POOL, expire_after=span(4)),
            [
                (
                    "OverrideGBelowOne",
                    (
                        "Nodes of NodePool api may expire before a maintenance window opens for "
                        "their rotation. The ageThreshold (3d) is too close to the NodePool's "
                        "expireAfter (4d). Raise expireAfter above 97h17m, or add windows."
                    ),
                )
            ],
            id="no age would do",
        ),
    ],
)
def test_fatal_findings(policy: Policy, pool: Pool, expected: list[tuple[str, str]]) -> None:
    schedule = compute_schedule(policy, pool, NOW)
    fatal = fatal_findings(policy, pool, schedule)
    assert {finding.severity for finding in fatal} == {"fatal"}
    assert [(finding.code, finding.message) for finding in fatal] == expected
    assert found(policy, pool, claims(99)) == fatal


def test_a_fatal_finding_hides_no_other_setting() -> None:
    policy = replace(WORKED, windows=SATURDAY, retry_backoff=span(minutes=5), required=())
    assert codes(policy, replace(POOL, termination_grace_period=None)) == [
        "ANonPositive",
        "TGPUnset",
        "RetryBackoffShort",
        "ZoneNotReplicated",
    ]


@pytest.mark.parametrize(
    ("policy", "pool", "code", "message"),
    [
        pytest.param(
            replace(WORKED, chances=1),
            POOL,
            "KBelowTwo",
            "minRotationChances is 1, so a node that misses one maintenance window may expire "
            "before the next window. Set minRotationChances to 2.",
            id="K = 1",
        ),
        pytest.param(
            WORKED,
            replace(POOL, expire_after=span(12)),
            "AVeryAggressive",
            "Nodes are replaced very often. They become due at the age of 3d22h43m, which is "
            "less than the longest time between maintenance windows (4d). "
            "Raise expireAfter to 289h17m or more, or add windows.",
            id="A below P",
        ),
        pytest.param(
            EXPLICIT,
            replace(POOL, expire_after=None),
            "AVeryAggressive",
            "Nodes are replaced very often. They become due at the age of 3d, which is "
            "less than the longest time between maintenance windows (4d). "
            "Raise ageThreshold to 96h or more, or add windows.",
            id="explicit A below P, without E",
        ),
        pytest.param(
            EXPLICIT,
            replace(POOL, expire_after=span(30)),
            "AVeryAggressive",
            "Nodes are replaced very often. They become due at the age of 3d, which is "
            "less than the longest time between maintenance windows (4d). "
            "Raise ageThreshold to 96h or more, or add windows.",
            id="explicit A below P",
        ),
        pytest.param(
            EXPLICIT,
            replace(POOL, expire_after=span(12)),
            "AVeryAggressive",
            "Nodes are replaced very often. They become due at the age of 3d, which is "
            "less than the longest time between maintenance windows (4d). "
            "Raise expireAfter to 289h17m or more and ageThreshold to 96h or more, or add windows.",
            id="explicit A below P, and E leaves no room above",
        ),
        pytest.param(
            WORKED,
            replace(POOL, termination_grace_period=None),
            "TGPUnset",
            "The NodePool has no terminationGracePeriod, so a drain has no time limit. "
            "noderotation assumes 1h for the drain when it schedules rotations. Set "
            "terminationGracePeriod in the NodePool's template.",
            id="no tGP",
        ),
        pytest.param(
            WORKED,
            replace(AUTO_MODE, expire_after=span(hours=481), termination_grace_period=span(1)),
            "HardCapExceeded",
            "EKS Auto Mode limits the lifetime of a node to 21d, but expireAfter and "
            "terminationGracePeriod add up to 21d1h in the NodePool's template. Lower expireAfter "
            "or terminationGracePeriod.",
            id="EKS Auto Mode: 481h + 24h",
        ),
        pytest.param(
            WORKED,
            replace(AUTO_MODE, expire_after=None),
            "HardCapExceeded",
            "EKS Auto Mode limits the lifetime of a node to 21d, but expireAfter is Never in the "
            "NodePool's template. Lower expireAfter or terminationGracePeriod.",
            id="EKS Auto Mode: Never",
        ),
        pytest.param(
            replace(WORKED, retry_backoff=span(minutes=14)),
            POOL,
            "RetryBackoffShort",
            "retryBackoff (14m) is shorter than readyTimeout (15m), so a node whose rotation "
            "keeps timing out is retried with little pause. Raise retryBackoff, or "
            "lower readyTimeout.",
            id="backoff below readyTimeout",
        ),
        pytest.param(
            replace(WORKED, drain_estimate=span(hours=2)),
            POOL,
            "DrainEstimateAboveTGP",
            "drainEstimate (2h) is longer than the NodePool's terminationGracePeriod (1h), which "
            "is the time limit of every drain. Lower drainEstimate, or raise "
            "terminationGracePeriod.",
            id="drain estimate above tGP",
        ),
        pytest.param(
            replace(WORKED, provisioning_estimate=span(minutes=20)),
            POOL,
            "ProvisioningEstimateAboveReadyTimeout",
            "provisioningEstimate (20m) is longer than readyTimeout (15m), so rotations are "
            "expected to time out before the new node is Ready. Raise readyTimeout, or lower "
            "provisioningEstimate.",
            id="provisioning estimate above readyTimeout",
        ),
        pytest.param(
            replace(WORKED, age_threshold=span(8)),
            POOL,
            "OverrideGBelowK",
            "The ageThreshold (8d) is too close to the NodePool's expireAfter (14d). Between "
            "those two ages, a node is guaranteed only 1 of the 2 maintenance windows that "
            "minRotationChances requires. Lower ageThreshold to 142h43m or less, or set it to "
            "auto.",
            id="G below K",
        ),
        pytest.param(
            replace(WORKED, required=("kubernetes.io/arch",)),
            POOL,
            "ZoneNotReplicated",
            "surge.matchNodeRequirements.required does not list topology.kubernetes.io/zone. A Pod "
            "keeps its zone only for a PersistentVolume, a topology spread or an affinity, and cannot go "
            "back if it fails in another zone. Add that label, or use the default strategy.",
        ),
        pytest.param(
            WORKED,
            replace(
                POOL,
                limits={"cpu": Fraction(8), "memory": Fraction(99), "nodes": Fraction(2)},
                used={"cpu": Fraction(8), "memory": Fraction(98), "nodes": Fraction(2)},
            ),
            "NoHeadroom",
            "The NodePool has reached its limit for cpu, nodes, so Karpenter cannot provision a "
            "successor. Raise spec.limits in the NodePool.",
            id="limits used up",
        ),
        pytest.param(
            replace(
                WORKED,
                windows=(
                    Window("UTC", frozenset(range(7)), 60, 240),
                    Window("UTC", frozenset(range(7)), 260, 500),
                ),
            ),
            POOL,
            "RotationSpansNextWindow",
            "Two maintenance windows are only 20m apart, but a rotation and the pause after it "
            "(cooldownAfter) take about 25m. A rotation that starts late in the first window "
            "runs into the second, which may then fit fewer than its usual 8 rotation(s). "
            "Leave more time between the windows, or merge them.",
            id="windows 20 minutes apart",
        ),
    ],
)
def test_single_warnings(policy: Policy, pool: Pool, code: str, message: str) -> None:
    assert found(policy, pool) == (Finding("warning", code, message),)


@pytest.mark.parametrize(
    ("policy", "pool"),
    [
        pytest.param(replace(WORKED, retry_backoff=span(minutes=15)), POOL, id="backoff as long"),
        pytest.param(
            replace(WORKED, drain_estimate=span(hours=1)), POOL, id="drain as long as tGP"
        ),
        pytest.param(
            replace(WORKED, provisioning_estimate=span(minutes=15)), POOL, id="as readyTimeout"
        ),
        pytest.param(
            WORKED,
            replace(AUTO_MODE, expire_after=span(14), termination_grace_period=span(1)),
            id="EKS Auto Mode: 336h + 24h",
        ),
        pytest.param(
            WORKED,
            replace(AUTO_MODE, expire_after=span(20), termination_grace_period=span(1)),
            id="exactly 21d",
        ),
        pytest.param(WORKED, replace(POOL, expire_after=span(30)), id="no cap but Auto Mode's"),
        pytest.param(WORKED, replace(POOL, expire_after=None), id="Never"),
        pytest.param(WORKED, replace(POOL, expire_after=Malformed("x")), id="unreadable E"),
        pytest.param(
            replace(WORKED, drain_estimate=span(hours=9)),
            replace(POOL, termination_grace_period=Malformed("x")),
            id="unreadable tGP",
        ),
        pytest.param(replace(WORKED, age_threshold=span(5)), POOL, id="G as K"),
        pytest.param(replace(WORKED, windows=ALWAYS), POOL, id="never closed"),
        pytest.param(
            WORKED,
            replace(
                POOL,
                limits={"cpu": Fraction(9), "nodes": Fraction(3), "example.com/gpu": Fraction(1)},
                used={"cpu": Fraction(8), "nodes": Fraction(2)},
            ),
            id="room for one",
        ),
        pytest.param(
            replace(
                WORKED,
                windows=(
                    Window("UTC", frozenset(range(7)), 60, 240),
                    Window("UTC", frozenset(range(7)), 265, 500),
                ),
            ),
            POOL,
            id="windows just far enough apart",
        ),
    ],
)
def test_nothing_to_object_to(policy: Policy, pool: Pool) -> None:
    assert found(policy, pool) == ()


def test_the_hard_cap_holds_for_existing_claims_with_their_own_values() -> None:
    long = claims(7, expire_after=span(21))
    assert found(nodes=long) == ()
    assert found(pool=AUTO_MODE, nodes=long) == (
        Finding(
            "warning",
            "HardCapExceeded",
            "EKS Auto Mode limits the lifetime of a node to 21d, but expireAfter and "
            "terminationGracePeriod add up to more in the existing NodeClaims c-00, c-01, c-02, "
            "c-03, c-04 and 2 more. Lower expireAfter or terminationGracePeriod.",
        ),
    )
    assert found(pool=AUTO_MODE, nodes=claims(2, expire_after=None, grace=None)) == ()


# A = 5d22h43m and P = 4d: 14 nodes are 9.4 in a period, 15 are 10.1; C is 10.
@pytest.mark.parametrize(
    ("count", "is_told"), [(14, False), (15, True)], ids=["as many as fit", "one more"]
)
def test_arrival(count: int, *, is_told: bool) -> None:
    spread = tuple(
        replace(claim, created=NOW - span(hours=9 * number))
        for number, claim in enumerate(claims(count))
    )
    expected = (
        Finding(
            "warning",
            "ThroughputBelowArrival",
            "The maintenance windows cannot keep up with the NodePool's 15 nodes. Every 4d, up "
            "to 11 rotations are needed, but the windows have time for only 10. Make each window "
            "longer than 4h10m, add windows, or shorten cooldownAfter.",
        ),
    )
    assert found(nodes=spread) == (expected if is_told else ())
    counted = replace(POOL, used={"nodes": Fraction(count)})
    assert found(pool=counted) == (expected if is_told else ())


def test_arrival_counts_no_node_that_is_being_deleted() -> None:
    leaving = tuple(replace(claim, deleting_since=NOW) for claim in claims(40))
    assert found(nodes=leaving) == ()


@pytest.mark.parametrize(
    ("limit", "used", "is_told"),
    [
        pytest.param({"nvidia.com/gpu": 0}, {}, False, id="bars nodes with GPUs"),
        pytest.param({"nvidia.com/gpu": 0}, {"nvidia.com/gpu": 0}, False, id="and says so"),
        pytest.param({"nvidia.com/gpu": 2}, {"nvidia.com/gpu": 2}, True, id="all GPUs used"),
        pytest.param({"cpu": 0}, {}, True, id="no node without CPUs"),
        pytest.param({"memory": 0}, {}, True, id="nor without memory"),
        pytest.param({"nodes": 0}, {}, True, id="no node at all"),
    ],
)
def test_limits_without_room(limit: dict[str, int], used: dict[str, int], *, is_told: bool) -> None:
    limits, uses = ({name: Fraction(n) for name, n in some.items()} for some in (limit, used))
    told = codes(pool=replace(POOL, limits=limits, used=uses))
    assert told == (["NoHeadroom"] if is_told else [])


@pytest.mark.parametrize(
    ("cpus", "advice"), [(0, "another NodePool has room"), (8, "Raise spec.limits")]
)
def test_limits_matter_only_if_no_other_nodepool_has_room(cpus: int, advice: str) -> None:
    full = replace(POOL, limits={"cpu": Fraction(cpus)}, used={"cpu": Fraction(8)})
    timetable = Timetable(replace(WORKED, successor_pools=Selector()), full, NOW)
    assert findings(timetable, (), NOW) == ()
    (finding,) = findings(timetable, (), NOW, room_elsewhere=False)
    assert finding.message.startswith("No other NodePool")
    assert advice in finding.message


@pytest.mark.parametrize(
    ("chances", "days", "advice"),
    [
        (1, 7, "Raise expireAfter to 193h17m or more, or add windows."),
        (2, 12, "Raise expireAfter to 289h17m or more, or add windows."),
        (
            3,
            14,
            "Raise expireAfter to 385h17m or more, or add windows, or lower minRotationChances.",
        ),
    ],
)
def test_nobody_is_told_to_have_fewer_than_two_chances(
    chances: int, days: int, advice: str
) -> None:
    finding = found(replace(WORKED, chances=chances), replace(POOL, expire_after=span(days)))[-1]
    assert (finding.code, finding.message.rpartition(". ")[2]) == ("AVeryAggressive", advice)


def test_arrival_of_a_union_that_never_closes_counts_by_the_day() -> None:
    # A = 14d - 1h19m; 58 starts fit in a day, 800 nodes are 57.4 a day, 1000 are 71.7.
    policy = replace(WORKED, windows=ALWAYS)
    assert codes(policy, replace(POOL, used={"nodes": Fraction(800)})) == []
    (finding,) = found(policy, replace(POOL, used={"nodes": Fraction(1000)}))
    assert finding == Finding(
        "warning",
        "ThroughputBelowArrival",
        "The maintenance windows cannot keep up with the NodePool's 1000 nodes. Every 1d, up to "
        "72 rotations are needed, but the windows have time for only 58. Raise expireAfter, or "
        "shorten cooldownAfter.",
    )


def test_an_absurd_number_of_nodes_brings_nothing_down() -> None:
    pool = replace(POOL, used={"nodes": Fraction(10**300)})
    assert codes(pool=pool) == ["ThroughputBelowArrival"]


WEEKLY = replace(WORKED, windows=SATURDAY)
LONG_LIVED = replace(POOL, expire_after=span(20), termination_grace_period=span(hours=1))


def test_forty_claims_of_one_creation_time() -> None:
    """A weekly window of 4 h, and 25 min for each node."""
    batch = claims(40, expire_after=span(20))
    # A = 20d - (14d + 1h17m) = 5d22h43m, so 40 nodes are also 48 in each period of 7d.
    assert found(WEEKLY, LONG_LIVED, batch)[-1] == Finding(
        "warning",
        "ThroughputBurstShortfall",
        # Born on 28 November 22:00Z, last start on 18 December 20:43Z; that Friday 17:00Z the
        # window of Saturday in Tokyo opens. They are due for that window and the one before it.
        "40 NodeClaims must be rotated by the end of the maintenance window that opens at "
        "2026-12-18T17:00:00Z. Only 20 of these rotations can start by then, and that window has "
        "time for 10. In total, 20 NodeClaims will expire without a rotation. Make each window longer "
        "than 7h55m, or shorten cooldownAfter. You can also rotate some nodes "
        "earlier with `noderotation rotate`.",
    )
    assert codes(WEEKLY, LONG_LIVED, batch) == [
        "AVeryAggressive",
        "ThroughputBelowArrival",
        "ThroughputBurstShortfall",
    ]


@pytest.mark.parametrize(
    ("batches", "is_told"),
    [
        # Two whole windows, and one start in the last minutes of the window before them.
        pytest.param(claims(21), False, id="as many as fit"),
        pytest.param(claims(22), True, id="one more"),
        pytest.param(claims(20) + claims(20, age=span(5)), False, id="two batches apart"),
        pytest.param(claims(13) + claims(12, age=span(1, hours=1)), True, id="same chances"),
        pytest.param(claims(30, age=span(14)), False, id="too late for any of them anyway"),
        pytest.param(claims(30, deleting_since=NOW), False, id="going already"),
        pytest.param(claims(30, expire_after=None), False, id="no deadline"),
        pytest.param(claims(30, expire_after=span(1000)), False, id="in years"),
        pytest.param(claims(30, expire_after=span(1, hours=2)), True, id="before any window"),
    ],
)
def test_burst(batches: tuple[Claim, ...], *, is_told: bool) -> None:
    nodes = tuple(replace(claim, name=f"c-{n}") for n, claim in enumerate(batches))
    assert ("ThroughputBurstShortfall" in codes(nodes=nodes)) == is_told


def test_a_burst_with_fewer_windows_left_than_k() -> None:
    # They expire in three days; on Tuesday evening the window opens, and then on Friday.
    (finding,) = found(nodes=claims(21, expire_after=span(4)))[-1:]
    assert finding == Finding(
        "warning",
        "ThroughputBurstShortfall",
        "21 NodeClaims must be rotated by the end of the maintenance window that opens at "
        "2026-12-01T17:00:00Z. Only 10 of these rotations can start by then, and that window has "
        "time for 10. In total, 11 NodeClaims will expire without a rotation. Make each window longer "
        "than 8h20m, or shorten cooldownAfter. You can also rotate some nodes "
        "earlier with `noderotation rotate`.",
    )


@pytest.mark.parametrize("now", ["2026-11-29T22:00", "2026-12-01T21:30"])
def test_a_burst_without_any_window_left(now: str) -> None:
    """Neither is the window of that very day a chance when it is over."""
    late = tuple(
        replace(one, created=utc(now)) for one in claims(30, expire_after=span(1, hours=2))
    )
    finding = findings(Timetable(WORKED, POOL, utc(now)), late, utc(now))[-1]
    assert finding == Finding(
        "warning",
        "ThroughputBurstShortfall",
        "30 NodeClaims have no usable maintenance window left before they expire. In total, 30 "
        "will expire without a rotation. Add a window before they expire.",
    )


def test_burst_with_an_explicit_age_counts_the_windows_that_it_leaves() -> None:
    # Three windows are guaranteed, but these nodes have four: on 1, 4, 8 and 11 December.
    policy = replace(WORKED, age_threshold=span(1))
    assert "ThroughputBurstShortfall" not in codes(policy, nodes=claims(40))
    assert "ThroughputBurstShortfall" in codes(policy, nodes=claims(41))


def test_burst_without_an_expire_after_in_the_template_uses_that_of_the_claims() -> None:
    pool = replace(POOL, expire_after=None)
    assert codes(pool=pool, nodes=claims(21)) == []
    assert codes(pool=pool, nodes=claims(22)) == ["ThroughputBurstShortfall"]


def test_burst_in_a_union_that_never_closes() -> None:
    # Due 1h19m before the deadline: starts after 0, 25 and 50 minutes end in time (15m each).
    policy = replace(WORKED, windows=ALWAYS)
    assert found(policy, nodes=claims(3)) == ()
    assert found(policy, nodes=claims(10)) == (
        Finding(
            "warning",
            "ThroughputBurstShortfall",
            "7 of 10 NodeClaims will expire without a rotation, because they need rotation at "
            "nearly the same time and only one rotation can start every 25m. "
            "Set rotateAhead to true, which saves 7 of them. Set a lower "
            "ageThreshold, shorten cooldownAfter, or rotate some nodes earlier with "
            "`noderotation rotate`.",
        ),
    )
    early = replace(policy, age_threshold=span(13))
    assert found(early, nodes=claims(10)) == ()


HOLIDAY = replace(
    WORKED, exclusions=(Exclusion(utc("2026-12-18T00:00"), utc("2026-12-31T00:00"), "holidays"),)
)


def test_exclusions_that_leave_too_few_chances() -> None:
    # Born on 14 December 22:00, last start on 28 December 20:43; open are the 15th and nothing else.
    late = tuple(replace(claim, created=utc("2026-12-14T22:00")) for claim in claims(2))
    policy, now = HOLIDAY, utc("2026-12-17T00:00")
    assert bare(findings(Timetable(policy, POOL, now), late, now))[:1] == (
        Finding(
            "warning",
            "ExclusionShortensLead",
            "The policy's exclusions leave NodeClaims c-00, c-01 with fewer usable maintenance "
            "windows than minRotationChances (2) requires. At worst, a node that lives "
            "from 2026-12-17T00:00:00Z to 2026-12-31T00:00:00Z has 0 usable "
            "window(s). Shorten the exclusions, open a window between them, or raise "
            "expireAfter (now 14d).",
        ),
    )


def test_an_exclusion_to_come_is_told_long_before() -> None:
    # A node born as the exclusion begins: deadline 1 January, no window before it.
    assert found(HOLIDAY)[:1] == (
        Finding(
            "warning",
            "ExclusionShortensLead",
            "The policy's exclusions leave new nodes with fewer usable maintenance windows than "
            "minRotationChances (2) requires. At worst, a node that lives from "
            "2026-12-18T00:00:00Z to 2027-01-01T00:00:00Z has 0 usable "
            "window(s). Shorten the exclusions, open a window between them, or raise expireAfter "
            "(now 14d).",
        ),
    )


@pytest.mark.parametrize(
    ("exclusions", "pool", "nodes"),
    [
        pytest.param(
            (Exclusion(utc("2026-12-18T00:00"), utc("2026-12-20T00:00")),), POOL, (), id="short"
        ),
        pytest.param(
            (Exclusion(utc("2026-10-18T00:00"), utc("2026-11-20T00:00")),),
            POOL,
            claims(2, age=span(13)),
            id="over",
        ),
        pytest.param(HOLIDAY.exclusions, replace(POOL, expire_after=None), (), id="no deadlines"),
        pytest.param(
            HOLIDAY.exclusions,
            replace(POOL, expire_after=None),
            claims(2, expire_after=span(20), age=span(20)),
            id="claims whose life is over before it",
        ),
        pytest.param(
            HOLIDAY.exclusions,
            replace(POOL, expire_after=None),
            claims(2, expire_after=span(3), age=span(-18)),
            id="a short lead is told as such",
        ),
        pytest.param(
            (Exclusion(utc("2029-12-18T00:00"), utc("2030-12-20T00:00")),), POOL, (), id="in years"
        ),
    ],
)
def test_exclusions_that_hurt_nobody(
    exclusions: tuple[Exclusion, ...], pool: Pool, nodes: tuple[Claim, ...]
) -> None:
    assert codes(replace(WORKED, exclusions=exclusions), pool, nodes) == []


def test_exclusions_in_a_union_that_never_closes() -> None:
    short = replace(POOL, expire_after=span(3))
    policy = replace(HOLIDAY, windows=ALWAYS)
    assert codes(policy, short) == ["ExclusionShortensLead", "ExclusionOutlastsNodes"]
    assert codes(policy, replace(POOL, expire_after=span(15))) == []


def test_findings_do_not_depend_on_the_order_of_claims() -> None:
    mixed = claims(30) + claims(25, age=span(5)) + claims(3, expire_after=span(30))
    assert found(HOLIDAY, nodes=mixed) == found(HOLIDAY, nodes=mixed[::-1])


def test_a_policy_alone() -> None:
    assert [one.code for one in policy_findings(EXPLICIT, NOW)] == ["AVeryAggressive"]
    assert policy_findings(WORKED, NOW) == ()
    poor = replace(WORKED, windows=(), chances=1, required=(), age_threshold=-span(1))
    assert [finding.code for finding in policy_findings(poor, NOW)] == [
        "NoWindows",
        "OverrideNonPositive",
        "KBelowTwo",
        "ZoneNotReplicated",
    ]


def test_one_window_without_days_is_found_beside_others() -> None:
    policy = replace(WORKED, windows=(*WED_SAT, Window("UTC", frozenset(), 0, 60)))
    (finding,) = policy_findings(policy, NOW)
    assert finding == Finding(
        "fatal",
        "NoWindows",
        "spec.maintenanceWindows[1].days is empty, so that window never opens. List at least one "
        "day, for example [Tue, Thu].",
        "spec.maintenanceWindows[1].days",
    )


def test_a_policy_that_cannot_be_read_has_its_problems() -> None:
    problem = Finding("fatal", "PolicyInvalid", "spec must be given", "spec")
    assert policy_findings(InvalidPolicy("api", (problem,)), NOW) == (problem,)


@pytest.mark.parametrize(
    ("policy", "claim", "message"),
    [
        pytest.param(WORKED, claims()[0], None, id="enough"),
        pytest.param(WORKED, claims(expire_after=None)[0], None, id="no deadline"),
        pytest.param(WORKED, claims(expire_after=span(2), deleting_since=NOW)[0], None, id="going"),
        pytest.param(replace(WORKED, windows=()), claims(expire_after=span(2))[0], None, id="no P"),
        pytest.param(
            WORKED,
            claims(expire_after=span(8, hours=1, minutes=17))[0],
            "The expireAfter of NodeClaim c-00 (8d1h17m) is too short. It must exceed 8d1h17m to "
            "guarantee the windows that minRotationChances (2) asks for. The node may "
            "expire before it is rotated. Raise expireAfter in the "
            "NodePool (this affects only new nodes), or add windows.",
            id="exactly K*P + t_rot is too short",
        ),
        pytest.param(
            WORKED, claims(expire_after=span(8, hours=1, minutes=18))[0], None, id="a minute more"
        ),
        pytest.param(
            EXPLICIT,
            claims(expire_after=span(7, hours=1, minutes=17))[0],
            "The expireAfter of NodeClaim c-00 (7d1h17m) is too short. It must exceed 8d1h17m to "
            "guarantee the windows that minRotationChances (2) asks for. Changing ageThreshold "
            "would not give this node more windows. Raise expireAfter in the NodePool (this "
            "affects only new nodes), or add windows.",
            id="explicit age: one window where K = 2",
        ),
        pytest.param(
            EXPLICIT,
            claims(expire_after=span(8, hours=1, minutes=18))[0],
            None,
            id="explicit age: a minute more",
        ),
        pytest.param(
            EXPLICIT,
            claims(expire_after=span(7))[0],
            "The expireAfter of NodeClaim c-00 (7d) is too short. It must exceed 7d1h17m to "
            "guarantee that a maintenance window opens in time to rotate the node. The node may "
            "expire before it is rotated. Raise expireAfter in "
            "the NodePool (this affects only new nodes), or add windows.",
            id="explicit age: not even one window",
        ),
        pytest.param(
            EXPLICIT,
            claims(expire_after=span(3))[0],
            "The expireAfter of NodeClaim c-00 (3d) is too short. It must exceed 7d1h17m to "
            "guarantee that a maintenance window opens in time to rotate the node. The node will "
            "expire before it is old enough to be rotated. Raise expireAfter in the NodePool "
            "(this affects only new nodes), or lower ageThreshold.",
            id="explicit age: never due",
        ),
    ],
)
def test_short_lead(policy: Policy, claim: Claim, message: str | None) -> None:
    expected = [] if message is None else [(claim, Finding("warning", "ShortLead", message))]
    assert list(short_leads(policy, compute_schedule(policy, POOL, NOW), [claim])) == expected


@pytest.mark.parametrize(
    ("policy", "warns"),
    [
        (replace(WORKED, pre_pull=PrePull(required=True)), False),
        (replace(WORKED, pre_pull=PrePull(), fallback=True), False),
        (replace(WORKED, pre_pull=PrePull(required=True), fallback=True), True),
        (replace(WORKED, pre_pull=PrePull(), recreate=True), True),
    ],
)
def test_a_pre_pull_that_cannot_protect_the_pods_gets_a_warning(
    policy: Policy, *, warns: bool
) -> None:
    assert ("PrePullIneffective" in codes(policy)) is warns


@pytest.mark.parametrize(("recreate", "longest", "expected"), [(False, 10, 2), (True, 0, 0)])
def test_the_pre_pull_makes_a_surge_longer_and_its_nodes_due_earlier(
    longest: int, expected: int, *, recreate: bool
) -> None:
    before, after = (
        compute_schedule(replace(WORKED, pre_pull=each, recreate=recreate), POOL, NOW)
        for each in (None, PrePull())
    )
    assert before.age_threshold is not None
    assert after.age_threshold == before.age_threshold - span(minutes=longest)
    assert after.expected_rotation_time == before.expected_rotation_time + span(minutes=expected)


@pytest.mark.parametrize("recreate", [False, True])
def test_the_deregistration_counts_in_the_timetable_of_a_surge(*, recreate: bool) -> None:
    plain = replace(WORKED, recreate=recreate)
    delayed = replace(plain, deregistration_delay=timedelta(minutes=20))
    before, after = (compute_schedule(each, POOL, NOW) for each in (plain, delayed))
    added = timedelta(minutes=0 if recreate else 20)
    assert after.max_rotation_time - before.max_rotation_time == added
    assert after.expected_rotation_time - before.expected_rotation_time == added
    assert (after.capacity == before.capacity) is recreate
    assert ("DeregistrationIneffective" in codes(delayed)) is recreate


@pytest.mark.parametrize(("minutes", "warns"), [(60, False), (61, True)])
def test_a_very_long_deregistration_gets_a_warning(minutes: int, *, warns: bool) -> None:
    policy = replace(WORKED, deregistration_delay=timedelta(minutes=minutes))
    assert ("DeregistrationIneffective" in codes(policy)) is warns


@pytest.mark.parametrize(
    ("is_held", "ending"),
    [
        (True, "template. A template change drifts every node."),
        (False, "so first block Karpenter's drift."),
    ],
)
def test_advice_about_the_template_warns_about_drift(*, is_held: bool, ending: str) -> None:
    pool = replace(POOL, termination_grace_period=None, drift_is_held=is_held)
    (finding,) = findings(Timetable(WORKED, pool, NOW), (), NOW)
    assert finding.message.endswith(ending)


@pytest.mark.parametrize(
    ("life", "max_age", "warns"),
    [
        pytest.param(span(30), None, True, id="many windows"),
        pytest.param(span(6), None, False, id="too few windows for a second chance"),
        pytest.param(span(30), span(14), False, id="a reserve"),
    ],
)
def test_one_chance_by_calendar_warns_only_if_a_second_would_help(
    life: timedelta, max_age: timedelta | None, *, warns: bool
) -> None:
    policy = replace(WORKED, by_calendar=True, chances=1, max_age=max_age)
    codes = {each.code for each in found(policy, replace(POOL, expire_after=life))}
    assert (Code.K_BELOW_TWO in codes) is warns
