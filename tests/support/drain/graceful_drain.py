"""Installs the graceful drain on an embedded cluster."""

from hooks.settings import Only, read_settings
from hooks.wiring import build_eviction_app
from noderotation.simulator.demo import installation
from tests.support.drain.webhook_files import FILES
from tests.support.simulator.wsgiserver import WsgiServer
from tests.support.soak.lanes.direct import DirectStage


def install_graceful_drain(stage: DirectStage, *, protect_last_replica: bool) -> WsgiServer:
    """Start the webhook's server, which the caller has to stop, and register it with the cluster."""
    chosen = {"NODEROTATION_PROTECT_LAST_REPLICA": str(protect_last_replica).lower()}
    settings = read_settings(FILES | chosen, Only.EVICTION)
    server = WsgiServer(build_eviction_app(settings, stage.connect(), stage.now), https=True)
    server.start()
    stage.cluster.services[installation.SERVICE] = server.url
    stage.api.apply_objects(
        installation.controller(installation.DRAIN, stage.hooks_url), installation.webhook()
    )
    return server
