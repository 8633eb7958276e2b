"""Creates a Job for each time in a CronJob's schedule, which is in UTC.

Every CronJob behaves as with ``concurrencyPolicy: Allow`` and ``successfulJobsHistoryLimit: 0``.
"""

from datetime import datetime
from typing import override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.controllers.template import owner_reference
from noderotation.simulator.cluster.cron import cron_from
from noderotation.simulator.cluster.objects import Obj, metadata_of, name_of, namespace_of
from noderotation.simulator.cluster.store.deletion import BACKGROUND
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import CRONJOBS, JOBS


class CronJobs(LevelTriggeredController):
    """Creates the Jobs of CronJobs, and deletes those that are complete."""

    watches = frozenset({CRONJOBS, JOBS})

    @override
    def reconcile(self, now: datetime) -> None:
        for cronjob in self.store.all(CRONJOBS):
            self._start_job(cronjob)
            for job in self.owned(JOBS, cronjob):
                if is_true(job, "Complete"):
                    self.store.delete(JOBS, namespace_of(job), name_of(job), propagation=BACKGROUND)

    def _start_job(self, cronjob: Obj) -> None:
        created = metadata_of(cronjob)["creationTimestamp"]
        last = (cronjob.get("status") or {}).get("lastScheduleTime") or created
        due = cron_from(cronjob["spec"]["schedule"]).next_after(datetime.fromisoformat(last))
        if due is None or not self.is_due(due):
            return
        metadata = {
            "name": f"{name_of(cronjob)}-{int(due.timestamp()) // 60}",
            "namespace": namespace_of(cronjob),
            "ownerReferences": [owner_reference(cronjob)],
        }
        self.store.create(JOBS, cronjob["spec"]["jobTemplate"] | {"metadata": metadata})
        self.put_status(CRONJOBS, cronjob, {"lastScheduleTime": stamp(due)})
