"""Sends notifications in the background, so that no receiver can delay a sync."""

import time
from collections.abc import Iterable
from pathlib import Path
from queue import Full, Queue
from threading import Event, Lock, Thread
from typing import Final

from structlog import get_logger

from hooks.notify.messages import Message, message_for
from hooks.notify.receivers import PassingError, Receiver, ReceiverError, deliver, read_receivers
from hooks.rotation.model.writes import EmitEvent
from hooks.telemetry.notifications import NotificationMetrics

MAX_QUEUED: Final = 100
"""The most messages that wait for one receiver. Further messages count as failed."""
RETRY_DELAYS: Final = (5.0, 30.0, 120.0, 300.0)
"""The seconds before each further attempt. Later messages wait, so that they arrive in order."""
_MAX_RETRY_AGE: Final = 600.0
SHUTDOWN_TIME_LIMIT: Final = 5.0
type _Delivery = tuple[Receiver, Message | None, float]
"""A receiver, its message, and the monotonic time at which the message was queued."""


class Notifier:
    """Sends the notifications of new Events to the URLs in a file, which is read for each message.

    Each line of the file has its own queue and thread, so a receiver that hangs delays no other.
    """

    def __init__(self, file: Path, cluster: str, metrics: NotificationMetrics) -> None:
        self._file = file
        self._cluster = cluster
        self._metrics = metrics
        self._lock = Lock()
        self._closing = Event()
        self._queues: dict[int, Queue[_Delivery]] = {}

    def check_receivers(self) -> None:
        """Report a missing file or an invalid URL now, and not in the night of the first message."""
        self._submit(None)

    def announce(self, events: Iterable[EmitEvent]) -> None:
        """Queue the notifications of Events that this process has created. This returns at once."""
        for event in events:
            if message := message_for(event, self._cluster):
                self._submit(message)

    def close(self) -> None:
        """Give the queued messages a few seconds, because the process is about to exit."""
        self._closing.set()
        deadline = time.monotonic() + SHUTDOWN_TIME_LIMIT
        while time.monotonic() < deadline:
            with self._lock:
                if not any(queue.unfinished_tasks for queue in self._queues.values()):
                    return
            time.sleep(0.02)

    def _submit(self, message: Message | None) -> None:
        try:
            receivers = read_receivers(self._file)
        except ReceiverError as error:
            self._report_failure(message, str(error))
            return
        for position, receiver in enumerate(receivers):
            try:
                self._queue(position).put_nowait((receiver, message, time.monotonic()))
            except Full:
                problem = f"{MAX_QUEUED} messages wait for the receiver in line {receiver.line}."
                self._report_failure(message, problem)

    def _queue(self, position: int) -> Queue[_Delivery]:
        with self._lock:
            if position not in self._queues:
                queue = self._queues[position] = Queue(MAX_QUEUED)
                Thread(target=self._work, args=[queue], daemon=True).start()
            return self._queues[position]

    def _work(self, queue: Queue[_Delivery]) -> None:
        while True:
            self._send(*queue.get())
            queue.task_done()

    def _send(self, receiver: Receiver, message: Message | None, queued: float) -> None:
        try:
            self._deliver_with_retries(receiver, message, queued)
        except ReceiverError as error:
            self._report_failure(message, str(error))
            return
        except Exception as error:  # noqa: BLE001 - a traceback could show the URL
            problem = f"Apprise raised {type(error).__name__} for the URL in line {receiver.line}."
            self._report_failure(message, problem)
            return
        if message is not None:
            self._metrics.count(is_sent=True)
            get_logger().info("notification sent", reason=message.reason, line=receiver.line)

    def _deliver_with_retries(
        self, receiver: Receiver, message: Message | None, queued: float
    ) -> None:
        for delay in RETRY_DELAYS:
            # Behind a receiver that stays down, the messages would arrive hours after they were true.
            is_old = time.monotonic() - queued > _MAX_RETRY_AGE
            if is_old or self._closing.is_set():
                break
            try:
                deliver(receiver, message)
            except PassingError:
                self._closing.wait(delay)
            else:
                return
        deliver(receiver, message)

    def _report_failure(self, message: Message | None, problem: str) -> None:
        self._metrics.count(is_sent=False)
        reason = None if message is None else message.reason
        get_logger().warning("notification failed", reason=reason, problem=problem)
