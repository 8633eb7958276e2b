# The two kinds of the history: RotationRecord and NodeInventory. Rotations also work without them.
#
# hooks/history/model.py defines the same fields, and tests/unit/hooks/history/test_format.py
# verifies that the two definitions agree.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rotationrecords.noderotation.io
  # Deleting a CRD deletes all its objects, so Flux and Argo CD must keep it.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: noderotation.io
  scope: Cluster
  names:
    kind: RotationRecord
    listKind: RotationRecordList
    plural: rotationrecords
    singular: rotationrecord
    shortNames: [rotrec]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: NodePool
          type: string
          description: The NodePool of the node.
          jsonPath: .spec.nodePool
        - name: Node
          type: string
          description: The name of the Node.
          jsonPath: .spec.node.name
        - name: Outcome
          type: string
          description: How the attempt or the node ended.
          jsonPath: .spec.outcome
        - name: Reason
          type: string
          description: Why the attempt started, or why the node was deleted.
          jsonPath: .spec.reason
        - name: Node age
          type: string
          description: The age of the node at the end.
          jsonPath: .metadata.annotations.noderotation\.io/node-age
        - name: In window
          type: boolean
          description: Whether the attempt started inside a maintenance window.
          jsonPath: .spec.inWindow
        - name: Ended
          type: string
          description: When the attempt or the node ended.
          jsonPath: .spec.times.endedAt
        - name: Successor
          type: string
          priority: 1
          description: The Node that was provided for the Pods.
          jsonPath: .spec.successor.name
        - name: Image
          type: string
          priority: 1
          description: The machine image of the old node.
          jsonPath: .spec.node.imageID
        - name: Message
          type: string
          priority: 1
          description: An explanation of the outcome.
          jsonPath: .spec.message
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A RotationRecord describes one attempt to rotate a node, or the end of a node that noderotation
            did not rotate. noderotation writes the records, and never bases a decision on them.
          required: [spec]
          properties:
            apiVersion:
              type: string
              description: The API group and version of this object's schema.
            kind:
              type: string
              description: The kind of this object, which is RotationRecord.
            metadata:
              type: object
            spec:
              type: object
              description: What happened. The spec cannot be changed.
              required: [nodePool, outcome, node, times]
              properties:
                nodePool:
                  type: string
                  maxLength: 253
                  description: The name of the NodePool.
                policy:
                  type: string
                  maxLength: 253
                  description: The name of the RotationPolicy that selected the NodePool.
                outcome:
                  type: string
                  enum:
                    - Rotated
                    - Failed
                    - Cancelled
                    - Expired
                    - Consolidated
                    - Drifted
                    - Interrupted
                    - Deleted
                    - Unknown
                  description: >-
                    How the attempt or the node ended. After Failed and Cancelled, the node keeps running.
                    Expired, Consolidated, Drifted and Interrupted mean that Karpenter deleted the node.
                    Deleted means that the cause is not known, and Unknown means that noderotation did not
                    observe the end.
                reason:
                  type: string
                  maxLength: 253
                  description: >-
                    Why the attempt started: Age, Drift, Requested, RequestedNow or Ahead. Records of version 0.8.0
                    and earlier can also have Repair or Trial. Without an attempt, why the node was deleted, such
                    as Underutilized.
                message:
                  type: string
                  maxLength: 1024
                  description: An explanation of the outcome.
                blockedBy:
                  type: object
                  description: >-
                    Why noderotation had not rotated the node although the node was due, if that is known.
                  required: [reason]
                  properties:
                    reason:
                      type: string
                      maxLength: 253
                      description: A code, such as Frozen.
                    message:
                      type: string
                      maxLength: 1024
                      description: The details.
                attempt:
                  type: integer
                  minimum: 1
                  description: >-
                    One more than the number of the node's earlier failed attempts, apart from moves that went
                    back.
                mode:
                  type: string
                  maxLength: 253
                  description: >-
                    Surge, MoveFirst, Recreate or Fallback. An attempt under the strategy MoveFirst has the
                    mode Surge unless it came to moving Pods.
                inWindow:
                  type: boolean
                  description: Whether the attempt started inside a maintenance window.
                lastChance:
                  type: boolean
                  description: Whether the attempt started on the node's last chance.
                canary:
                  type: boolean
                  description: Whether the attempt tested a new image or template.
                successor:
                  type: object
                  description: The node that was provided for the old node's Pods, if that is known.
                  properties:
                    nodeClaim:
                      type: string
                      maxLength: 253
                      description: The name of the NodeClaim.
                    name:
                      type: string
                      maxLength: 253
                      description: The name of the Node.
                    imageID:
                      type: string
                      maxLength: 512
                      description: The machine image of the node.
                workloads:
                  type: array
                  maxItems: 50
                  description: The workloads that had Pods on the node.
                  items:
                    type: string
                    maxLength: 512
                moreWorkloads:
                  type: integer
                  minimum: 0
                  description: The number of workloads that did not fit into the list.
                forcedPods:
                  type: array
                  maxItems: 250
                  description: The Pods that Karpenter deleted without an eviction.
                  items:
                    type: string
                    maxLength: 512
                node:
                  type: object
                  description: The node that the record is about.
                  required: [nodeClaim]
                  properties:
                    uid:
                      type: string
                      maxLength: 253
                      description: The UID of the NodeClaim.
                    nodeClaim:
                      type: string
                      maxLength: 253
                      description: The name of the NodeClaim.
                    name:
                      type: string
                      maxLength: 253
                      description: The name of the Node.
                    imageID:
                      type: string
                      maxLength: 512
                      description: The machine image of the node.
                    instanceType:
                      type: string
                      maxLength: 253
                      description: The instance type of the node.
                    zone:
                      type: string
                      maxLength: 253
                      description: The zone of the node.
                    capacityType:
                      type: string
                      maxLength: 253
                      description: The capacity type of the node, such as spot.
                    createdAt:
                      type: string
                      format: date-time
                      description: When the NodeClaim was created.
                    expiresAt:
                      type: string
                      format: date-time
                      description: When the NodeClaim's expireAfter runs out.
                    ageSeconds:
                      type: integer
                      minimum: 0
                      description: The age of the node at times.endedAt, in seconds.
                times:
                  type: object
                  description: The time of each phase.
                  required: [endedAt]
                  properties:
                    startedAt:
                      type: string
                      format: date-time
                      description: When the attempt started.
                    successorReadyAt:
                      type: string
                      format: date-time
                      description: When the successor was ready.
                    returnedAt:
                      type: string
                      format: date-time
                      description: >-
                        When the move began to go back, because a new Pod was not Ready in time. The message
                        gives the cause.
                    drainStartedAt:
                      type: string
                      format: date-time
                      description: When the NodeClaim was deleted, which starts the drain.
                    lastSeenAt:
                      type: string
                      format: date-time
                      description: >-
                        Set only if the end was not observed promptly. The end then lies between this time and
                        endedAt.
                    endedAt:
                      type: string
                      format: date-time
                      description: When the attempt ended, or when the NodeClaim was gone.
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: A RotationRecord cannot be changed.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: nodeinventories.noderotation.io
  # Deleting a CRD deletes all its objects, so Flux and Argo CD must keep it.
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  group: noderotation.io
  scope: Cluster
  names:
    kind: NodeInventory
    listKind: NodeInventoryList
    plural: nodeinventories
    singular: nodeinventory
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Policy
          type: string
          description: The RotationPolicy that selected the NodePool.
          jsonPath: .spec.policy
        - name: Recording since
          type: string
          description: When the history of the NodePool began.
          jsonPath: .spec.recordingSince
        - name: Pruned before
          type: string
          description: Older records may have been deleted.
          jsonPath: .spec.prunedBefore
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A NodeInventory lists the nodes of one NodePool, so that noderotation notices the end of a node
            even after a restart. It also shows for which periods the RotationRecords are complete. Only
            noderotation writes this object.
          required: [spec]
          properties:
            apiVersion:
              type: string
              description: The API group and version of this object's schema.
            kind:
              type: string
              description: The kind of this object, which is NodeInventory.
            metadata:
              type: object
            spec:
              type: object
              description: The state of the NodePool's history.
              required: [nodePool, recordingSince]
              properties:
                nodePool:
                  type: string
                  maxLength: 253
                  description: The name of the NodePool.
                policy:
                  type: string
                  maxLength: 253
                  description: The name of the RotationPolicy that selected the NodePool.
                recordingSince:
                  type: string
                  format: date-time
                  description: When the history of the NodePool began.
                nodes:
                  type: object
                  x-kubernetes-map-type: atomic
                  description: The nodes whose end has not been recorded yet, by the UID of the NodeClaim.
                  additionalProperties:
                    type: object
                    description: One node.
                    required: [nodeClaim]
                    properties:
                      nodeClaim:
                        type: string
                        maxLength: 253
                        description: The name of the NodeClaim.
                      name:
                        type: string
                        maxLength: 253
                        description: The name of the Node.
                      imageID:
                        type: string
                        maxLength: 512
                        description: The machine image of the node.
                      instanceType:
                        type: string
                        maxLength: 253
                        description: The instance type of the node.
                      zone:
                        type: string
                        maxLength: 253
                        description: The zone of the node.
                      capacityType:
                        type: string
                        maxLength: 253
                        description: The capacity type of the node, such as spot.
                      createdAt:
                        type: string
                        format: date-time
                        description: When the NodeClaim was created.
                      expiresAt:
                        type: string
                        format: date-time
                        description: When the NodeClaim's expireAfter runs out.
                      goneAt:
                        type: string
                        format: date-time
                        description: >-
                          When the NodeClaim was found to be gone, if its record is still to be written.
                      lastSeenAt:
                        type: string
                        format: date-time
                        description: When the NodeClaim was last seen, if its end was not observed promptly.
                      deletingSince:
                        type: string
                        format: date-time
                        description: When the NodeClaim was deleted.
                      cause:
                        type: string
                        enum:
                          - Rotated
                          - Failed
                          - Cancelled
                          - Expired
                          - Consolidated
                          - Drifted
                          - Interrupted
                          - Deleted
                          - Unknown
                        description: The outcome that the node's record will have.
                      reason:
                        type: string
                        maxLength: 253
                        description: The detail of the cause, such as Underutilized.
                      blockedBy:
                        type: object
                        description: >-
                          Why noderotation had not rotated the node although the node was due, if that is
                          known.
                        required: [reason]
                        properties:
                          reason:
                            type: string
                            maxLength: 253
                            description: A code, such as Frozen.
                          message:
                            type: string
                            maxLength: 1024
                            description: The details.
                      attempts:
                        type: array
                        maxItems: 20
                        description: The attempts that have no record yet.
                        items:
                          type: object
                          description: One attempt.
                          required: [startedAt]
                          properties:
                            startedAt:
                              type: string
                              format: date-time
                              description: When the attempt started.
                            number:
                              type: integer
                              minimum: 1
                              description: One more than the number of the node's earlier failed attempts.
                            reason:
                              type: string
                              maxLength: 253
                              description: Why the attempt started.
                            mode:
                              type: string
                              maxLength: 253
                              description: Surge, MoveFirst, Recreate or Fallback.
                            inWindow:
                              type: boolean
                              description: Whether the attempt started inside a maintenance window.
                            lastChance:
                              type: boolean
                              description: Whether the attempt started on the node's last chance.
                            canary:
                              type: boolean
                              description: Whether the attempt tested a new image or template.
                            successor:
                              type: object
                              description: >-
                                The node that was provided for the old node's Pods, if that is known.
                              properties:
                                nodeClaim:
                                  type: string
                                  maxLength: 253
                                  description: The name of the NodeClaim.
                                name:
                                  type: string
                                  maxLength: 253
                                  description: The name of the Node.
                                imageID:
                                  type: string
                                  maxLength: 512
                                  description: The machine image of the node.
                            workloads:
                              type: array
                              maxItems: 50
                              description: The workloads that had Pods on the node.
                              items:
                                type: string
                                maxLength: 512
                            moreWorkloads:
                              type: integer
                              minimum: 0
                              description: The number of workloads that did not fit into the list.
                            forcedPods:
                              type: array
                              maxItems: 250
                              description: The Pods that Karpenter deleted without an eviction.
                              items:
                                type: string
                                maxLength: 512
                            successorReadyAt:
                              type: string
                              format: date-time
                              description: When the successor was ready.
                            returnedAt:
                              type: string
                              format: date-time
                              description: When the move began to go back.
                            returnCause:
                              type: string
                              maxLength: 1024
                              description: Why the move went back.
                            endedAt:
                              type: string
                              format: date-time
                              description: When noderotation decided to end the attempt and keep the node.
                            message:
                              type: string
                              maxLength: 1024
                              description: Why the attempt ended.
                            outcome:
                              type: string
                              enum:
                                - Rotated
                                - Failed
                                - Cancelled
                                - Expired
                                - Consolidated
                                - Drifted
                                - Interrupted
                                - Deleted
                                - Unknown
                              description: Failed or Cancelled, once the end of the attempt is certain.
                observed:
                  type: array
                  maxItems: 200
                  description: >-
                    The periods in which a hook server was syncing the NodePool. The last period is extended
                    only when the inventory is written for another reason.
                  items:
                    type: object
                    description: One period.
                    required: [from, until]
                    properties:
                      from:
                        type: string
                        format: date-time
                        description: The start of the period.
                      until:
                        type: string
                        format: date-time
                        description: The end of the period.
                gaps:
                  type: array
                  maxItems: 100
                  description: Further periods for which records can be missing.
                  items:
                    type: object
                    description: One period. Without until, the period has not ended.
                    required: [from]
                    properties:
                      from:
                        type: string
                        format: date-time
                        description: The start of the period.
                      until:
                        type: string
                        format: date-time
                        description: The end of the period.
                      cause:
                        type: string
                        maxLength: 253
                        description: NotGoverned or NotWritten.
                incidents:
                  type: array
                  maxItems: 100
                  description: The latest failed verifications, halts, holds and evictions of dead Pods, oldest first.
                  items:
                    type: object
                    description: One failed verification, halt, hold or round of evictions.
                    required: [type, at, nodeClaim]
                    properties:
                      type:
                        type: string
                        maxLength: 253
                        description: VerificationFailed, Halted, OnHold or DeadPodsEvicted.
                      at:
                        type: string
                        format: date-time
                        description: >-
                          When the failure was found. If only a workload broke, without evidence against the
                          new nodes, this is the start of the rotation.
                      nodeClaim:
                        type: string
                        maxLength: 253
                        description: The old NodeClaim of the rotation that failed verification, if there is one.
                      message:
                        type: string
                        maxLength: 1024
                        description: What failed, with the cause that Kubernetes gave.
                      workloads:
                        type: array
                        maxItems: 10
                        description: The first workloads that did not recover.
                        items:
                          type: string
                          maxLength: 1024
                          description: The kind, namespace and name of a workload.
                      resumedAt:
                        type: string
                        format: date-time
                        description: When the hook server noticed that the halt had ended.
                      resumeMessage:
                        type: string
                        maxLength: 1024
                        description: Why the halt ended, if it ended by itself.
                prunedBefore:
                  type: string
                  format: date-time
                  description: Records that ended before this time may have been deleted by the retention.
