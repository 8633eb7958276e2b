"""``suggest`` writes ``maxAge`` only on request, and never changes a NodePool's template."""

import pytest

from tests.support.forecast.dumps import Object, minimal, pool, run
from tests.support.forecast.suggestions import settings, suggested
from tests.support.rotation.max_age import auto_mode


@pytest.mark.parametrize("existing", [[], [minimal()]])
@pytest.mark.parametrize("nodepool", [pool(life="720h"), pool(life="Never"), auto_mode("480h")])
def test_only_the_flag_sets_max_age(nodepool: Object, existing: list[Object]) -> None:
    for flags, expected in (("", {}), ("--max-age 312h", {"maxAge": "312h"})):
        result = suggested(nodepool, *existing, flags=flags)
        assert (settings(result), result["nodePoolChanges"]) == ([expected], [])


def test_a_fixed_threshold_never_gets_max_age() -> None:
    result = suggested(pool(), minimal(ageThreshold="200h"), flags="--max-age 168h")
    assert settings(result) == [{"ageThreshold": "200h"}]
    assert any("--max-age is not applied" in note for note in result["notes"])


def test_the_flag_that_lengthened_expire_after_is_refused() -> None:
    done = run("suggest --add-reserve", pool())
    assert (done.exit_code, "No such option" in done.stderr) == (2, True)
