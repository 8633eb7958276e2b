"""The durations of a night in seconds. They are the same in every arm and situation."""

SCALE = 20
"""The settings and the night are this many times shorter than in a real cluster."""


def _scaled(minutes: int) -> int:
    return minutes * 60 // SCALE


# These are noderotation's defaults.
RECOVERY_TIMEOUT = _scaled(15)
ROLLOUT_TIMEOUT = _scaled(10)
CANARY_SOAK = _scaled(5)
COOLDOWN_AFTER = _scaled(10)
FAILURE_PAUSE = _scaled(10)
RETRY_BACKOFF = _scaled(30)
READY_TIMEOUT = _scaled(15)

TERMINATION_GRACE_PERIOD = _scaled(30)
FAULT = _scaled(45)
NIGHT = _scaled(60)

# The durations of the servers are not scaled.
STARTUP = 10
PRE_STOP = 5
POD_GRACE_PERIOD = 15
WORK = 0.1
