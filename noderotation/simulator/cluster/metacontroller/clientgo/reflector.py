"""Keeping an informer's copy equal to the API server, by list and watch.

Owns the two threads of one kind: one reads the watch, the other tells the handlers, so that a slow
handler never keeps the copy old. A watch that ends goes on where it was; one whose version the
server has forgotten (410) begins with a new list.
"""

import logging
import threading
from typing import Final

from noderotation.simulator.cluster.apiclient import ApiClient, Watch
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.metacontroller.clientgo.informer import Informer
from noderotation.simulator.cluster.metacontroller.clientgo.threads import ThreadGroup
from noderotation.simulator.cluster.objects import resource_version_of

_FIRST_PAUSE: Final = 0.05
_LONGEST_PAUSE: Final = 5.0

_log = logging.getLogger(__name__)


class Reflector:
    """Feeds one informer."""

    def __init__(self, api: ApiClient, informer: Informer, threads: ThreadGroup) -> None:
        self._api = api
        self._informer = informer
        self._threads = threads
        self._version = ""
        self._lock = threading.Lock()
        self._watch: Watch | None = None
        self._pause = _FIRST_PAUSE

    def start(self) -> None:
        """Begin to list, watch and tell."""
        kind = self._informer.resource.plural
        self._threads.start(f"watch-{kind}", self._follow)
        self._threads.start(f"tell-{kind}", self._tell)

    def stop(self) -> None:
        """End both threads; ``threads.stopping`` must be set before."""
        with self._lock:
            watch = self._watch
        if watch is not None:
            watch.close()
        self._informer.close()

    def _tell(self) -> None:
        while self._informer.tell_next():
            pass

    def _follow(self) -> None:
        while not self._threads.stopping.is_set():
            try:
                self._follow_once()
            except ApiError as error:
                if error.is_expired:
                    # The server has forgotten this version, so begin with a new list.
                    self._version = ""
                elif not self._threads.stopping.is_set():
                    _log.warning("%s: %s", self._informer.resource.plural, error)
                    self._threads.stopping.wait(self._pause)
                    self._pause = min(self._pause * 2, _LONGEST_PAUSE)

    def _follow_once(self) -> None:
        resource = self._informer.resource
        if not self._version:
            listing = self._api.list_all(resource)
            self._informer.replace(listing.items)
            self._version = listing.resource_version
        watch = self._api.watch(resource, self._version)
        with self._lock:
            self._watch = watch
        if self._threads.stopping.is_set():
            # The stop came between the two lines above and could not see this watch.
            watch.close()
        self._pause = _FIRST_PAUSE
        for event in watch:
            self._informer.apply(event)
            self._version = resource_version_of(event.obj)
