"""A rule that fails closed catches ReadFailure, so every error of a read must be that or a timeout."""

from hooks.cluster import errors
from hooks.rotation.model.reader import ReadFailure, ReadTimeoutError


def test_each_error_is_either_a_failure_or_a_timeout() -> None:
    kinds = [each for each in vars(errors).values() if isinstance(each, type)]
    own = [each for each in kinds if errors.ClusterError in each.__mro__[1:]]
    assert len(own) > 10
    assert [e for e in own if issubclass(e, ReadFailure) == issubclass(e, ReadTimeoutError)] == []
