"""Serves the objects of a dump from the embedded API server, and runs commands against that server."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from click.testing import CliRunner, Result

from noderotation.commands.main import group
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.store.store import ObjectStore
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.forecast.dumps import NOW, Object, at


@contextmanager
def serving(objects: Iterable[Object]) -> Iterator[ApiServer]:
    store = ObjectStore(lambda: NOW)
    resources = {resource.kind: resource for resource in store.served}
    for each in objects:
        for item in each.get("items", [each]):
            metadata = {"uid": item["metadata"]["name"], **item["metadata"]}
            store.restore(resources[item["kind"]], {**item, "metadata": metadata})
    with ApiServer(store) as server:
        yield server


def invoke_on(server: ApiServer, folder: Path, words: str) -> Result:
    flags = ["--kubeconfig", kubeconfig(folder, server.url, {})]
    return CliRunner().invoke(group, [*words.split(), *flags], catch_exceptions=False)


def run_on(server: ApiServer, folder: Path, words: str) -> str:
    """Return the output of a command that reads the cluster at NOW."""
    done = invoke_on(server, folder, f"{words} --at {at('0s')}")
    assert done.stdout, done.stderr
    return done.stdout
