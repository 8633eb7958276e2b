# Each alert has a section of its own name in docs/runbook.md. Two replicas answer: gauges are taken
# as the highest of both (one that no pass comes to shows what it last knew, for ten minutes at most),
# counters as their sum.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: noderotation
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: monitoring
    app.kubernetes.io/part-of: noderotation
spec:
  groups:
    - name: noderotation.records
      interval: 1m
      rules:
        # What ended in the last hour. A series that is seen with its first count already in it has no
        # increase; one that wasn't there an hour ago counts whole (15m: a scrape may have failed).
        - record: nodepool_outcome:noderotation_completed:increase1h
          expr: |
            sum by (nodepool, outcome) (
              increase(noderotation_completed_total[1h]) > 0
              or
              (noderotation_completed_total > 0 unless last_over_time(noderotation_completed_total[15m] offset 1h))
            )
        # The next two remember a time: now while the condition holds, else what they said before. No
        # range reaches as far back as two windows may be apart. After an hour without it they begin anew.
        #
        # When a pool last had nothing to do: no candidate, and none in flight.
        - record: nodepool:noderotation_nothing_to_do:timestamp
          expr: |
            (max by (nodepool) (noderotation_candidates) + max by (nodepool) (noderotation_in_progress) == 0) * 0 + time()
            or
            last_over_time(nodepool:noderotation_nothing_to_do:timestamp[1h])
              and on (nodepool) max by (nodepool) (noderotation_candidates)
            or
            max by (nodepool) (noderotation_candidates) * 0 + time()
        # When a pool last got on, or wasn't meant to: its window was shut, it had nothing to do, a rotation
        # completed, the cooldown after one held, or somebody wants it to wait. A verification or a canary
        # that is within its time is a normal wait too. A halt and unknown health have their own alerts.
        - record: nodepool:noderotation_getting_on:timestamp
          expr: |
            (
              max by (nodepool) (noderotation_window_active) == 0
              or
              max by (nodepool) (noderotation_candidates) + max by (nodepool) (noderotation_in_progress) == 0
              or
              sum by (nodepool) (increase(noderotation_completed_total{outcome="success"}[5m])) > 0
              or
              max by (nodepool) (noderotation_reason{reason=~"CoolingDown|DryRun|Excluded|Frozen|Suspended"}) == 1
              or
              max by (nodepool) (noderotation_reason{reason=~"AwaitingCanary|JobProtected|PodProtected"}) == 1
              or
              (max by (nodepool) (noderotation_verifying) > 0 unless max by (nodepool) (noderotation_verifications_overdue) > 0)
              or
              max by (nodepool) (noderotation_halted) == 1
              or
              max by (nodepool) (min_over_time(noderotation_health_unknown[15m])) == 1
            ) * 0 + time()
            or
            last_over_time(nodepool:noderotation_getting_on:timestamp[1h])
              and on (nodepool) max by (nodepool) (noderotation_candidates)
            or
            max by (nodepool) (noderotation_candidates) * 0 + time()

    - name: noderotation.alerts
      interval: 1m
      rules:
        - alert: NodeRotationHalted
          # The details are looked up instead of being labels of the alert. A new first deadline would
          # otherwise resolve the alert and fire another.
          expr: max by (nodepool) (noderotation_halted) == 1
          labels:
            severity: critical
          annotations:
            summary: Rotations of NodePool {{ $labels.nodepool }} are halted after a failed verification.
            description: >-
              After a rotation in NodePool {{ $labels.nodepool }}, workloads did not recover or the new node turned
              NotReady.{{ with query (printf "max by (workloads, new_image, last_good_image, first_deadline) (noderotation_halt_info{nodepool=%q})" $labels.nodepool) | sortByLabel "first_deadline" }}{{ with first . }}
              Affected workloads: {{ .Labels.workloads }}. The new image is {{ .Labels.new_image }}, and the last good
              image is {{ .Labels.last_good_image }}. First deadline that will be missed:
              {{ .Labels.first_deadline }}.{{ end }}{{ end }} The halt stops neither expiry nor scale-ups, and both
              use the new image. Fix the image or the template, or run `noderotation resume {{ $labels.nodepool }}`.
            runbook_url: docs/runbook.md#noderotationhalted

        - alert: NodeRotationDriftLoop
          expr: max by (nodepool) (noderotation_drift_loop) == 1
          labels:
            severity: warning
          annotations:
            summary: New nodes of NodePool {{ $labels.nodepool }} are Drifted from their creation.
            description: >-
              A node of NodePool {{ $labels.nodepool }} drifted right after its creation, and so did the node that
              replaced it. Unless safety.workloadChecks is Warn, no more nodes are rotated for drift. Fix the cause of
              the drift, and then run `noderotation resume {{ $labels.nodepool }}`.
            runbook_url: docs/runbook.md#noderotationdriftloop

        - alert: NodeRotationLastChance
          expr: |
            sum by (nodepool) (
              increase(noderotation_last_chance_total[1h]) > 0
              or
              (noderotation_last_chance_total > 0 unless last_over_time(noderotation_last_chance_total[15m] offset 1h))
            ) > 0
          labels:
            severity: warning
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} was drained on its last chance.
            description: >-
              In the last hour {{ printf "%.0f" $value }} node(s) of NodePool {{ $labels.nodepool }} were drained although
              the drain could harm a Pod, because they would otherwise have expired. The LastChance Events name the Pods.
            runbook_url: docs/runbook.md#noderotationlastchance

        - alert: NodeRotationHealthUnknown
          expr: max by (nodepool) (noderotation_health_unknown) == 1
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The health of a workload in NodePool {{ $labels.nodepool }} is unknown.
            description: >-
              For 15 minutes, noderotation has been unable to determine the health of a workload in NodePool
              {{ $labels.nodepool }}, so a rotation waits. The HealthUnknown Events name the cause, such as a missing
              permission or a PodDisruptionBudget whose status is out of date.
            runbook_url: docs/runbook.md#noderotationhealthunknown

        - alert: NodeRotationFailed
          expr: nodepool_outcome:noderotation_completed:increase1h{outcome="failure"} > 0
          labels:
            severity: warning
          annotations:
            summary: Rotating a node of NodePool {{ $labels.nodepool }} failed.
            description: >-
              In the last hour {{ printf "%.0f" $value }} attempt(s) in NodePool {{ $labels.nodepool }} found
              no successor within readyTimeout, or were aborted. They were rolled back: the old node serves as
              before, and is tried again after a backoff.
            runbook_url: docs/runbook.md#noderotationfailed

        - alert: NodeRotationExpired
          expr: nodepool_outcome:noderotation_completed:increase1h{outcome="expired"} > 0
          labels:
            severity: critical
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} went in the middle of its rotation.
            description: >-
              In the last hour {{ printf "%.0f" $value }} node(s) of NodePool {{ $labels.nodepool }} were deleted
              by somebody else (Karpenter at expireAfter, an interruption, or by hand) before a successor was
              ready. Their Pods may have had nowhere to go.
            runbook_url: docs/runbook.md#noderotationexpired

        - alert: NodeRotationCandidatesLeft
          # Windows that open more often than once a day, or never close, count as one a day. The alert
          # NodeRotationHalted already names the first deadline of a halted NodePool.
          expr: |
            time() - nodepool:noderotation_nothing_to_do:timestamp
              > 2 * clamp_min(max by (nodepool) (noderotation_window_period_seconds), 86400)
            unless on (nodepool) max by (nodepool) (noderotation_halted) == 1
          labels:
            severity: warning
          annotations:
            summary: NodePool {{ $labels.nodepool }} still has nodes to rotate after two windows.
            description: >-
              For {{ humanizeDuration $value }} NodePool {{ $labels.nodepool }} has had candidates without a
              break, which is longer than from one window to the next but one. What isn't rotated before its
              deadline is deleted by Karpenter, without a successor. Reason of the last
              pass:{{ range query (printf "max by (reason) (noderotation_reason{nodepool=%q})" $labels.nodepool) }}
              {{ .Labels.reason }}{{ end }}.
            runbook_url: docs/runbook.md#noderotationcandidatesleft

        - alert: NodeRotationNothingCompleted
          # One in flight has the time that it may take, which may be longer than any window: a
          # terminationGracePeriod counts in it. Where none is, half an hour is enough.
          expr: |
            time() - nodepool:noderotation_getting_on:timestamp
              > clamp_min(max by (nodepool) (noderotation_t_rot_bound_seconds), 3600)
            or
            time() - nodepool:noderotation_getting_on:timestamp > 1800
              and on (nodepool) max by (nodepool) (max_over_time(noderotation_in_progress[30m])) == 0
          labels:
            severity: warning
          annotations:
            summary: The window of NodePool {{ $labels.nodepool }} is open, and nothing is completed.
            description: >-
              For {{ humanizeDuration $value }} NodePool {{ $labels.nodepool }} has had an open window and
              nodes to rotate, and no rotation was completed: none begins, or one takes longer than it may. Reason
              of the last pass:{{ range query (printf "max by (reason) (noderotation_reason{nodepool=%q})" $labels.nodepool) }}
              {{ .Labels.reason }}{{ end }}.
            runbook_url: docs/runbook.md#noderotationnothingcompleted

        - alert: NodeRotationDrainStuck
          expr: max by (nodepool) (noderotation_drain_stuck) == 1
          labels:
            severity: critical
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} doesn't get drained.
            description: >-
              Karpenter has been draining a node of NodePool {{ $labels.nodepool }} for longer than its
              terminationGracePeriod and two minutes (an hour, if it has none). The node is half empty, and no
              other one of this pool is rotated until it is gone.
            runbook_url: docs/runbook.md#noderotationdrainstuck

        - alert: NodeRotationShortLead
          expr: max by (nodepool) (noderotation_short_lead_nodes) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Nodes of NodePool {{ $labels.nodepool }} may expire before a window comes.
            description: >-
              {{ printf "%.0f" $value }} node(s) of NodePool {{ $labels.nodepool }} carry an expireAfter of their
              own that leaves them fewer windows than minRotationChances asks for.
            runbook_url: docs/runbook.md#noderotationshortlead

        - alert: NodeRotationDeadlineNear
          # The last word, whatever the cause: also nodes that no other alert counts, since an operator has
          # opted them out. Without any deadline the slack is 0; a pool that nobody governs has no t_rot.
          expr: |
            (
              min by (nodepool) (noderotation_deadline_slack_seconds != 0)
                < max by (nodepool) (noderotation_t_rot_bound_seconds > 0)
            )
            unless on (nodepool) max by (nodepool) (noderotation_in_progress) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} is about to expire without a successor.
            description: >-
              The nearest deadline in NodePool {{ $labels.nodepool }} is {{ humanizeDuration $value }} away, which is
              less than a rotation may take, and none is in flight. Karpenter deletes the node then, at whatever
              hour that is.
            runbook_url: docs/runbook.md#noderotationdeadlinenear

        - alert: NodeRotationRetries
          expr: max by (nodepool) (noderotation_retry_count) >= 3
          labels:
            severity: warning
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} fails to be rotated again and again.
            description: >-
              One node of NodePool {{ $labels.nodepool }} has had {{ printf "%.0f" $value }} failed attempts, each
              with a longer backoff. It won't go away by itself.
            runbook_url: docs/runbook.md#noderotationretries

        - alert: NodeRotationForcefulFallback
          expr: |
            sum by (nodepool) (
              increase(noderotation_forceful_fallback_total[1h]) > 0
              or
              (noderotation_forceful_fallback_total > 0 unless last_over_time(noderotation_forceful_fallback_total[15m] offset 1h))
            ) > 0
          labels:
            severity: info
          annotations:
            summary: A node of NodePool {{ $labels.nodepool }} was deleted without a successor, in its window.
            description: >-
              In the last hour {{ printf "%.0f" $value }} node(s) of NodePool {{ $labels.nodepool }} were so close
              to their deadline that no successor could be ready in time; forcefulFallback allows to delete them
              all the same.
            runbook_url: docs/runbook.md#noderotationforcefulfallback

        - alert: NodeRotationPolicyConflict
          expr: max by (nodepool) (noderotation_policy_conflict) == 1
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: NodePool {{ $labels.nodepool }} isn't rotated, because of its policies.
            description: >-
              Two policies claim NodePool {{ $labels.nodepool }} with equally many constraints, or the one that
              wins can't be read. Nothing is rotated until that is mended, and Karpenter's expiry goes on.
            runbook_url: docs/runbook.md#noderotationpolicyconflict

        - alert: NodeRotationNoPass
          # Without this one, silence would look like peace: all others need a server that answers.
          expr: |
            (sum(rate(noderotation_hook_duration_seconds_count{hook="/sync/nodepool",status="200"}[10m])) or vector(0)) == 0
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: No NodePool has been looked after for 15 minutes.
            description: >-
              The hook server has answered no call for a NodePool, or its metrics can't be scraped. Nothing starts
              and nothing in flight gets on; the other alerts are blind meanwhile.
            runbook_url: docs/runbook.md#noderotationnopass

        - alert: GracefulDrainTimeout
          expr: |
            sum (
              increase(gracefuldrain_rollouts_total{outcome="timeout"}[1h]) > 0
              or
              (gracefuldrain_rollouts_total{outcome="timeout"} > 0 unless last_over_time(gracefuldrain_rollouts_total{outcome="timeout"}[15m] offset 1h))
            ) > 0
          labels:
            severity: warning
          annotations:
            summary: The successor of a Deployment's only Pod wasn't ready in time.
            description: >-
              In the last hour {{ printf "%.0f" $value }} rollout(s) that an eviction had begun were not complete
              within their timeout, so the old Pod is let go without a successor. The Events GracefulDrainTimeout
              name the Deployments.
            runbook_url: docs/runbook.md#gracefuldraintimeout

        - alert: GracefulDrainCertificateEnds
          # Of two replicas the one whose certificate ends first. The server's log warns by the same 7 days.
          expr: max(time() - gracefuldrain_certificate_not_after_timestamp) > -7 * 24 * 3600
          for: 15m
          labels:
            severity: critical
          annotations:
            summary: The certificate of the eviction webhook ends in less than 7 days, or has ended.
            description: >-
              It ended {{ humanizeDuration $value }} ago (if negative: it ends in so long). Without it the API
              server lets evictions through without asking, and nothing else tells that graceful drains are off.
            runbook_url: docs/runbook.md#gracefuldraincertificateends
