"""A manager at work on an API server in memory, with a hook server of the test's own."""

import base64
import json
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from noderotation.simulator.cluster.metacontroller.hooks import SECRETS
from noderotation.simulator.cluster.metacontroller.kinds import CONTROLLERS
from noderotation.simulator.cluster.metacontroller.manager import ControllerManager
from noderotation.simulator.cluster.objects import Obj
from tests.support.simulator.cluster.metacontroller.loopback import Received, Sent, serving
from tests.support.simulator.cluster.metacontroller.spied_api import SpiedApi
from tests.support.simulator.cluster.metacontroller.world import (
    NODES_OF_POOL,
    SERVED,
    controller,
)


def secret(token: str) -> Obj:
    data = {"token": base64.b64encode(token.encode()).decode()}
    metadata = {"name": "tok", "namespace": "ns"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}


class HookServer:
    """Answers sync and customize calls, and remembers them."""

    def __init__(self) -> None:
        self.answer: Obj = {}
        self.syncs: list[Received] = []
        self.hold: threading.Event | None = None

    def __call__(self, request: Received) -> Sent:
        if request.path == "/customize":
            return Sent(body=NODES_OF_POOL)
        self.syncs.append(request)
        if self.hold is not None:
            self.hold.wait()
        return Sent(body=self.answer)

    @property
    def last(self) -> Obj:
        seen: Obj = json.loads(self.syncs[-1].body)
        return seen


class Running:
    def __init__(
        self, api: SpiedApi, hook: HookServer, url: str, manager: ControllerManager
    ) -> None:
        self.api = api
        self.hook = hook
        self.manager = manager
        self._url = url

    def toy(
        self, name: str = "toy", make: Callable[..., Obj] = controller, **metadata: object
    ) -> Obj:
        authorization = {"secretRef": {"name": "tok", "namespace": "ns", "key": "token"}}
        hooks = {
            path: {
                "version": "v2",
                "webhook": {"url": f"{self._url}/{path}", "authorization": authorization},
            }
            for path in ("sync", "customize")
        }
        return make(hooks=hooks) | {"metadata": {"name": name} | metadata}

    def wait_for(self, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline, "it never came to that"
            time.sleep(0.005)

    def wait_for_sync(self, shows: Callable[[Obj], object]) -> Received:
        """Wait for a sync whose body shows something; long before the resync period brings one."""
        found: list[Received] = []

        def came() -> bool:
            found[:] = [sync for sync in self.hook.syncs if shows(json.loads(sync.body))]
            return bool(found)

        self.wait_for(came)
        return found[0]

    def wait_for_end(self, name: str = "toy") -> None:
        """Wait until nothing of a controller runs any more."""
        self.wait_for(
            lambda: not any(one.name.startswith(f"{name}/") for one in threading.enumerate())
        )


@contextmanager
def running(*objects: Obj, names: tuple[str, ...] = ()) -> Iterator[Running]:
    api = SpiedApi(*SERVED, *CONTROLLERS, SECRETS)
    for obj in objects:
        api.put(obj)
    hook = HookServer()
    with serving(hook) as url:
        manager = ControllerManager(api, names)
        manager.start()
        try:
            yield Running(api, hook, url, manager)
        finally:
            if hook.hold is not None:
                hook.hold.set()
            manager.stop()
    assert not manager.crashed.is_set()
