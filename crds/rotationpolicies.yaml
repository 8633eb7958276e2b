# A RotationPolicy specifies when and how the nodes of the selected NodePools are rotated.
#
# hooks/protocol/policy_shapes.py defines the same spec for the hook server, and tests/protocol/test_crd.py
# verifies that the two definitions agree. Lists and strings have a maximum length so that the estimated
# cost of the CEL rules stays within the API server's limit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rotationpolicies.noderotation.io
spec:
  group: noderotation.io
  scope: Cluster
  names:
    kind: RotationPolicy
    listKind: RotationPolicyList
    plural: rotationpolicies
    singular: rotationpolicy
    shortNames: [rotpol]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          description: Whether the policy is valid and does not conflict with another policy.
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Matched
          type: integer
          description: The number of NodePools that this policy applies to.
          jsonPath: .status.matchedNodePools
        - name: Rotating
          type: integer
          description: >-
            The number of NodePools under this policy in which a node is being rotated now.
          jsonPath: .status.rotatingNodePools
        - name: Next window
          type: string
          description: The time at which the next maintenance window opens.
          jsonPath: .status.nextWindow
        - name: Open now
          type: boolean
          description: >-
            Whether a maintenance window is open now. The value is also true if the window is open but
            spec.exclusions blocks rotations.
          jsonPath: .status.windowOpen
        - name: Held by
          type: string
          description: >-
            The settings or states that currently keep rotations from starting, such as the policy's suspend
            field.
          jsonPath: .status.heldBy
        - name: Age
          type: date
          description: The time since the policy was created.
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            A RotationPolicy makes noderotation replace (rotate) the nodes of the selected Karpenter
            NodePools in maintenance windows, before Karpenter expires the nodes. By default, noderotation
            rotates one node of a NodePool at a time, and waits for the replacement node to be ready before
            the old node is drained.
          type: object
          required: [spec]
          properties:
            apiVersion:
              type: string
              description: The API group and version of this object's schema.
            kind:
              type: string
              description: The kind of this object, which is RotationPolicy.
            metadata:
              type: object
            spec:
              description: >-
                Specifies which NodePools are rotated, when rotations may start, and how each node is
                replaced.
              type: object
              required: [nodePoolSelector, maintenanceWindows]
              properties:
                nodePoolSelector:
                  description: >-
                    Selects the NodePools that this policy applies to, by the labels in their
                    metadata.labels. An empty selector ({}) selects all NodePools. If several policies
                    select a NodePool, the policy with the most entries in matchLabels and matchExpressions
                    applies. If two policies tie for the most entries, the NodePool is not rotated.
                  type: object
                  properties:
                    matchLabels:
                      description: The labels that a NodePool must have in order to be selected.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      x-kubernetes-validations:
                        - rule: self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: every key in matchLabels must be a valid label key, such as example.com/team
                    matchExpressions:
                      description: >-
                        The label requirements that a NodePool must meet in order to be selected. All entries
                        must match.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key:
                            description: The key of the label that the requirement applies to.
                            type: string
                            maxLength: 317
                            pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          operator:
                            description: >-
                              The operator that compares the label with the values. It is In, NotIn, Exists or
                              DoesNotExist.
                            type: string
                            enum: [In, NotIn, Exists, DoesNotExist]
                          values:
                            description: >-
                              The label values to compare with. The operators In and NotIn need at least one
                              value. For Exists and DoesNotExist, the list must be empty or omitted.
                            type: array
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            items:
                              type: string
                              maxLength: 63
                              pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                        x-kubernetes-validations:
                          - rule: (has(self.values) && size(self.values) > 0) == (self.operator in ['In', 'NotIn'])
                            message: values must not be empty for the operators In and NotIn, and must be empty for Exists and DoesNotExist
                            fieldPath: .values
                            reason: FieldValueInvalid
                maintenanceWindows:
                  description: >-
                    The weekly time ranges in which rotations may start. A rotation may start while any of
                    these windows is open. A rotation that is in progress continues after the window closes.
                  type: array
                  minItems: 1
                  maxItems: 64
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [timezone, days, start, end]
                    properties:
                      timezone:
                        description: >-
                          The IANA name of the time zone for days, start and end, for example Asia/Tokyo. If
                          the time zone does not exist, the policy's Ready condition becomes False with the
                          reason Invalid.
                        type: string
                        maxLength: 64
                        pattern: ^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+)*$
                      days:
                        description: >-
                          The days of the week on which the window opens. For a window that crosses midnight,
                          list only the day on which the window opens.
                        type: array
                        minItems: 1
                        maxItems: 7
                        x-kubernetes-list-type: atomic
                        items:
                          type: string
                          enum: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
                      start:
                        description: The time of day at which the window opens, as HH:MM from 00:00 to 23:59.
                        type: string
                        maxLength: 16
                        pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                      end:
                        description: >-
                          The time of day at which the window closes, as HH:MM from 00:00 to 24:00. If end
                          is earlier than start, the window closes on the next day. To close the window at
                          midnight, write 00:00 or 24:00.
                        type: string
                        maxLength: 16
                        pattern: ^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$
                    x-kubernetes-validations:
                      - rule: self.start != self.end
                        message: end must differ from start. For a whole day, set start to "00:00" and end to "24:00"
                        fieldPath: .end
                        reason: FieldValueInvalid
                exclusions:
                  description: >-
                    Periods in which no rotation starts, even if a maintenance window is open. Use them for
                    holidays or change freezes.
                  type: array
                  maxItems: 256
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [start, end]
                    properties:
                      start:
                        description: >-
                          The start of this period without rotations, in RFC 3339 format, for example
                          2026-12-24T00:00:00Z.
                        type: string
                        format: date-time
                        maxLength: 35
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      end:
                        description: >-
                          The end of this period without rotations, in RFC 3339 format.
                        type: string
                        format: date-time
                        maxLength: 35
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      reason:
                        description: >-
                          An optional note that explains why no rotation may start in this period. The
                          policy's Ready condition shows the note during the period.
                        type: string
                        maxLength: 256
                    x-kubernetes-validations:
                      - rule: self.start < self.end
                        message: end must be later than start
                        fieldPath: .end
                        reason: FieldValueInvalid
                ageThreshold:
                  description: >-
                    The age from which noderotation rotates a node in the next maintenance window. With the
                    default, auto, noderotation computes the age from the node's expireAfter, the
                    maintenance windows and minRotationChances. To set the age yourself, write a duration
                    such as 240h.
                  type: string
                  maxLength: 64
                  pattern: ^(auto|[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+))$
                  default: auto
                  x-kubernetes-validations:
                    - rule: self == 'auto' || duration(self) >= duration('1us')
                      message: ageThreshold must be auto or a duration greater than zero, such as 240h
                minRotationChances:
                  description: >-
                    The minimum number of maintenance windows in which noderotation can try to rotate a node
                    before the node expires. With a value of 1, a node that misses its window may expire
                    before the next window opens. The default is 2.
                  type: integer
                  minimum: 1
                  maximum: 100000
                  default: 2
                suspend:
                  description: >-
                    If true, no new rotation starts. A rotation that is in progress continues. The default is
                    false.
                  type: boolean
                  default: false
                dryRun:
                  description: >-
                    If true, no new rotation starts, and noderotation logs which node it would have rotated.
                    The default is false.
                  type: boolean
                  default: false
                rotateDrifted:
                  description: >-
                    If true, noderotation also rotates NodeClaims that have Karpenter's Drifted condition.
                    Nodes that have reached ageThreshold are rotated before drifted nodes. The default is
                    false.
                  type: boolean
                strategy:
                  description: >-
                    Specifies whether the replacement node is provisioned before or after the old node is
                    deleted. Surge waits until the replacement is ready, and then deletes the old node.
                    Recreate deletes the old node first, one node at a time, and is meant for NodePools that
                    cannot have an extra node. The default is Surge.
                  type: string
                  enum: [Surge, Recreate]
                surge:
                  description: >-
                    Configures how nodes are replaced, including how many at once, the timeouts, and the
                    pauses between rotations.
                  type: object
                  default: {}
                  properties:
                    maxUnavailable:
                      description: >-
                        Limits how many of one workload's nodes are rotated at once. The only supported
                        value is 1. To rotate the nodes of different workloads at the same time, set
                        parallelism.
                      type: integer
                      enum: [1]
                      default: 1
                    parallelism:
                      description: >-
                        The maximum number of nodes of one NodePool that are rotated at once. Nodes that run
                        Pods of the same workload are never rotated together. The Recreate strategy ignores
                        this field and rotates one node at a time. The default is 1.
                      type: integer
                      minimum: 1
                      maximum: 50
                    cordon:
                      description: >-
                        Specifies when the old node is cordoned. AtOnce cordons the node when the rotation
                        starts. WhenReady waits until the replacement node is ready, which suits workloads
                        that fail over as soon as their node is cordoned. The default is AtOnce.
                      type: string
                      enum: [AtOnce, WhenReady]
                    readyTimeout:
                      description: >-
                        How long noderotation waits for the replacement node to become ready. After this
                        time, noderotation cancels the rotation and keeps the old node. The duration must be
                        greater than zero. The default is 15m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 15m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: readyTimeout must be a duration greater than zero, such as 15m
                    cooldownAfter:
                      description: >-
                        How long noderotation waits after a successful rotation before it starts the next one.
                        A value of 0s turns the pause off. The default is 10m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 10m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: cooldownAfter must be 0s or longer
                    failurePause:
                      description: >-
                        How long noderotation waits after a failed rotation before it starts another
                        rotation in the same NodePool. A value of 0s turns the pause off. The default is
                        10m, or cooldownAfter if that is longer.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: failurePause must be 0s or longer
                    drainEstimate:
                      description: >-
                        How long a drain usually takes. noderotation uses this estimate only to forecast how
                        many rotations fit in a window. The duration must be greater than zero. The default is
                        10m, or the NodePool's terminationGracePeriod if that is shorter.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: drainEstimate must be a duration greater than zero, such as 10m
                    provisioningEstimate:
                      description: >-
                        How long a replacement node usually takes to become ready. noderotation uses this
                        estimate only to forecast how many rotations fit in a window. The duration must be
                        greater than zero. The default is 5m, or readyTimeout if that is shorter.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: provisioningEstimate must be a duration greater than zero, such as 5m
                    retryBackoff:
                      description: >-
                        How long noderotation waits before it tries again to rotate a node whose rotation
                        failed. The wait doubles with each further failure, up to 8 times this value. The
                        duration must be greater than zero. The default is 30m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 30m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: retryBackoff must be a duration greater than zero, such as 30m
                    matchNodeRequirements:
                      description: >-
                        Lists the node labels, such as the zone, for which the replacement node should have
                        the same value as the old node.
                      type: object
                      default: {}
                      properties:
                        required:
                          description: >-
                            The label keys for which the replacement node must have the old node's value. If
                            Karpenter provides no matching node, noderotation requires fewer labels on the
                            next try. On the second try, the capacity type may differ, so an on-demand node
                            can replace a spot node, or the reverse. From the third try, only
                            kubernetes.io/arch and kubernetes.io/os must match. The dropped labels are still
                            preferred. noderotation skips the step for the capacity type if the NodePool
                            allows only one type, or if this list omits that label. To guarantee a zone or a
                            capacity type, require it in the NodePool or in the Pods. If you set this list,
                            include topology.kubernetes.io/zone so that the replacement stays in the zone of
                            the Pods' volumes.
                          type: array
                          maxItems: 32
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 317
                            pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          default:
                            - topology.kubernetes.io/zone
                            - kubernetes.io/arch
                            - karpenter.sh/capacity-type
                        preferred:
                          description: >-
                            The label keys for which the replacement node should have the old node's value, if
                            such a node is available.
                          type: array
                          maxItems: 32
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                            maxLength: 317
                            pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          default: []
                    forcefulFallback:
                      description: >-
                        Specifies what happens to a node that expires too soon to wait for a replacement node.
                      type: object
                      default: {}
                      properties:
                        enabled:
                          description: >-
                            Applies to nodes that may expire before a normal rotation can finish. If true,
                            noderotation deletes such a node in a maintenance window without waiting for a
                            replacement node. The drain still respects PodDisruptionBudgets. If false,
                            noderotation attempts a normal rotation, and Karpenter may expire the node
                            first. The default is false.
                          type: boolean
                          default: false
                safety:
                  description: >-
                    Configures the checks that protect workloads during rotations. All checks are on by
                    default.
                  type: object
                  properties:
                    workloadChecks:
                      description: >-
                        Specifies whether noderotation blocks rotations that put workloads at risk, or only
                        warns about them. With Enforce, noderotation skips nodes whose drain would harm a
                        workload, waits for moved workloads to recover, and halts the NodePool if they do
                        not. With Warn, noderotation only emits Warning Events. The default is Enforce.
                      type: string
                      enum: [Enforce, Warn]
                    onLastChance:
                      description: >-
                        noderotation postpones the rotation of a node if the drain would harm a workload.
                        This field specifies what happens when such a node is about to expire. With Rotate,
                        noderotation rotates the node anyway and emits a Warning Event. With Expire,
                        noderotation does nothing, and Karpenter deletes the node when it expires. The
                        default is Rotate.
                      type: string
                      enum: [Rotate, Expire]
                    recoveryTimeout:
                      description: >-
                        How long the workloads of a rotated node may take to become Ready again after the
                        old node is gone. If they take longer, the rotation counts towards failureThreshold,
                        which halts the NodePool's rotations. The duration must be greater than zero. The
                        default is 15m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: recoveryTimeout must be a duration greater than zero, such as 15m
                    canarySoak:
                      description: >-
                        How long the first node with a new image or template must run Ready Pods before
                        noderotation drains more nodes. A value of 0s turns the wait off. The default is 5m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: canarySoak must be 0s or longer
                    failureThreshold:
                      description: >-
                        noderotation stops rotating a NodePool after this many rotations in a row have ended
                        badly. A rotation ends badly if the evicted workloads do not become Ready again, or
                        if the new node turns NotReady. The default is 1.
                      type: integer
                      minimum: 1
                      maximum: 100
                    operatorManagedBudgets:
                      description: >-
                        Some operators keep a PodDisruptionBudget at zero allowed disruptions until a node
                        is cordoned or an eviction is tried. Select such PodDisruptionBudgets here by their
                        labels, so that noderotation starts a rotation without waiting for them. By default
                        none is selected. An empty selector ({}) selects all.
                      type: object
                      properties:
                        matchLabels:
                          description: >-
                            The labels that a PodDisruptionBudget must have in order to be selected.
                          type: object
                          maxProperties: 64
                          additionalProperties:
                            type: string
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                          x-kubernetes-validations:
                            - rule: self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                              message: every key in matchLabels must be a valid label key, such as example.com/team
                        matchExpressions:
                          description: >-
                            The label requirements that a PodDisruptionBudget must meet in order to be
                            selected. All entries must match.
                          type: array
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            required: [key, operator]
                            properties:
                              key:
                                description: The key of the label that the requirement applies to.
                                type: string
                                maxLength: 317
                                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                              operator:
                                description: >-
                                  The operator that compares the label with the values. It is In, NotIn,
                                  Exists or DoesNotExist.
                                type: string
                                enum: [In, NotIn, Exists, DoesNotExist]
                              values:
                                description: >-
                                  The label values to compare with. The operators In and NotIn need at least
                                  one value. For Exists and DoesNotExist, the list must be empty or omitted.
                                type: array
                                maxItems: 64
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                            x-kubernetes-validations:
                              - rule: (has(self.values) && size(self.values) > 0) == (self.operator in ['In', 'NotIn'])
                                message: values must not be empty for the operators In and NotIn, and must be empty for Exists and DoesNotExist
                                fieldPath: .values
                                reason: FieldValueInvalid
                prePull:
                  description: Reserved for a future feature that pulls container images in advance.
                  type: object
                  default: {}
                  properties:
                    enabled:
                      description: >-
                        Must be false, because pulling images in advance is not implemented yet.
                      type: boolean
                      enum: [false]
                      default: false
            status:
              description: >-
                The observed state of the policy and its NodePools. The status is only informational, and no
                rotation depends on it.
              type: object
              properties:
                observedGeneration:
                  description: The metadata.generation of the policy that this status describes.
                  type: integer
                  format: int64
                  minimum: 0
                matchedNodePools:
                  description: The number of NodePools that this policy applies to.
                  type: integer
                  minimum: 0
                rotatingNodePools:
                  description: >-
                    The number of NodePools under this policy in which a node is being rotated now.
                  type: integer
                  minimum: 0
                windowOpen:
                  description: >-
                    True while a maintenance window is open. The value is also true if the window is open
                    but spec.exclusions blocks rotations.
                  type: boolean
                heldBy:
                  description: >-
                    A comma-separated list of the settings or states that currently keep rotations from
                    starting. For example, "suspend" means that spec.suspend is true. An entry may affect
                    only some of the NodePools. The message of the Ready condition has the details.
                  type: string
                  maxLength: 256
                nextWindow:
                  description: >-
                    The time at which the next maintenance window opens. This time does not take
                    spec.exclusions into account. The field is absent if the windows never close.
                  type: string
                  format: date-time
                pools:
                  description: >-
                    The state of each NodePool that this policy applies to, sorted by name. At most 50
                    NodePools are listed.
                  type: array
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: The name of the NodePool.
                        type: string
                        maxLength: 253
                      phase:
                        description: >-
                          The phase of the NodePool's rotation. Idle means that no rotation is in progress.
                          Surging means that noderotation is waiting for the replacement node. Draining means
                          that the old node is being drained.
                        type: string
                        maxLength: 64
                      nodeClaim:
                        description: >-
                          The name of the NodeClaim that is being rotated. If several are being rotated,
                          this field names the first one in the list "rotations".
                        type: string
                        maxLength: 253
                      rotations:
                        description: >-
                          All rotations that are in progress in the NodePool. The field is present only if
                          there is more than one.
                        type: array
                        maxItems: 50
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          properties:
                            nodeClaim:
                              description: The name of the NodeClaim that is being rotated.
                              type: string
                              maxLength: 253
                            phase:
                              description: >-
                                The phase of this rotation. The phase is Surging while noderotation waits
                                for the replacement node, and Draining while the old node is drained.
                              type: string
                              maxLength: 64
                      ageThreshold:
                        description: >-
                          The age from which noderotation rotates the NodePool's nodes, as a duration such
                          as 142h43m0s.
                        type: string
                        maxLength: 64
                      capacity:
                        description: >-
                          The estimated number of rotations that can start in the shortest maintenance
                          window. If a window is always open, this is the number per 24 hours.
                        type: integer
                        minimum: 0
                      lastRotationAt:
                        description: The time at which the NodePool's last successful rotation ended.
                        type: string
                        format: date-time
                      findings:
                        description: >-
                          The codes of the errors and warnings about the settings of the NodePool and this
                          policy. Run noderotation check to see the full messages.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                        items:
                          type: string
                          maxLength: 64
                      verifying:
                        description: >-
                          The number of finished rotations whose evicted workloads noderotation is still
                          watching, to confirm that they recover. The field is absent if there are none.
                        type: integer
                        minimum: 0
                      canary:
                        description: >-
                          When the node image or the NodePool's template is new, noderotation first rotates
                          a single node as a test. This field names the old NodeClaim of that test. No other
                          node is drained until the evicted workloads have recovered.
                        type: string
                        maxLength: 253
                      halted:
                        description: >-
                          True if noderotation has stopped rotating the NodePool, because workloads did not
                          recover from a rotation or a new node turned NotReady. The field is absent
                          otherwise. The Halted condition has the details.
                        type: boolean
                      driftLoop:
                        description: >-
                          True while Karpenter marks the NodePool's new nodes as Drifted right after their
                          creation, and absent otherwise.
                        type: boolean
                conditions:
                  description: >-
                    The Ready and Halted conditions of the policy. Ready is True, with the reason Accepted,
                    if the policy is valid and does not conflict with another policy. Ready is False, with
                    the reason Invalid, if a field is invalid or the settings cannot work for one of the
                    NodePools. Ready is False, with the reason Conflict, if this policy is valid but another
                    policy selects one of the NodePools with an equally specific selector. The Halted
                    condition appears only when noderotation has stopped rotating a NodePool because a
                    rotation ended badly. The condition has the status True and the reason
                    VerificationFailed, and its message names the workloads and the images.
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, lastTransitionTime, reason, message]
                    properties:
                      type:
                        description: The type of the condition, which is Ready or Halted.
                        type: string
                        maxLength: 316
                      status:
                        description: The status of the condition, which is True, False or Unknown.
                        type: string
                        enum: ["True", "False", Unknown]
                      observedGeneration:
                        description: The metadata.generation of the policy that this condition describes.
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        description: The time at which the status of the condition last changed.
                        type: string
                        format: date-time
                      reason:
                        description: A CamelCase identifier that gives the reason for the condition's status.
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        description: A human-readable explanation of the condition's status.
                        type: string
                        maxLength: 32768
