"""This module runs the jobs that remain after a response is sent, such as emitting Events.

One background thread takes the jobs from a bounded queue. It runs them at a limited rate, and preferably
while no requests arrive, so that they do not delay later requests.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from gunicorn.glogging import Logger

PAUSE: Final = 0.1
"""The seconds to wait before each background job. If a request arrives meanwhile, the wait is repeated."""
MAX_PAUSES: Final = 10
"""The most pauses before one job, so that a steady stream of requests cannot starve the jobs."""
MAX_QUEUED_JOBS: Final = 10_000
"""The maximum number of queued jobs. Further jobs are dropped with a warning in the log."""


class BackgroundTasks:
    """A queue for work that can wait until an HTTP response has been sent, such as emitting Events.

    One background thread runs the jobs in order and waits ``pause`` seconds before each job. It waits longer
    while requests keep arriving. The parameter ``most`` is the maximum number of queued jobs.

    Jobs that are still queued when the process shuts down are run without pauses.
    """

    def __init__(self, log: Logger, *, pause: float = PAUSE, most: int = MAX_QUEUED_JOBS) -> None:
        self._log = log
        # A job on the request's own thread would delay the client's next request. A keep-alive client,
        # such as Go's, reuses its most recent connection, and the server reads from that connection
        # again only after the thread of the previous request has finished.
        self._executor = ThreadPoolExecutor(1, "background")
        # The pause and the queue limit keep a burst of jobs from taking CPU time and API server capacity
        # away from the next requests.
        self._pause = pause
        self._most = most
        # The executor's own queue would keep about 15 objects for each job. The garbage collector stops all
        # threads while it scans them.
        self._jobs: deque[Callable[[], None]] = deque()
        self._is_running = False
        self._lock = threading.Lock()
        self._shutting_down = threading.Event()
        self._requests = 0

    def __call__(self, job: Callable[[], None]) -> None:
        """Queue a job and return immediately. If the queue is full, drop the job and log a warning."""
        with self._lock:
            if len(self._jobs) < self._most:
                self._jobs.append(job)
                if not self._is_running:
                    self._executor.submit(self._run_all)
                    self._is_running = True
                return
        self._log.warning(
            "Dropped a background job, such as creating an Event, because the job queue is full."
        )

    def note_request(self) -> None:
        """Record that a request has arrived. Only the server's event loop may call this method."""
        self._requests += 1

    def stop_pausing(self) -> None:
        """Run the remaining jobs without pausing between them, because the process is about to exit."""
        self._shutting_down.set()

    def _run_all(self) -> None:
        while self._continues():
            self._wait_for_quiet()
            try:
                self._jobs.popleft()()
            except BaseException:  # noqa: BLE001 - the remaining jobs must still run
                self._log.exception("A background job failed after the response was sent.")

    def _continues(self) -> bool:
        """Return whether a job is queued. If none is, the next job that arrives starts the loop again."""
        with self._lock:
            self._is_running = bool(self._jobs)
            return self._is_running

    def _wait_for_quiet(self) -> None:
        for _ in range(MAX_PAUSES):
            before = self._requests
            if self._shutting_down.wait(self._pause) or self._requests == before:
                return
