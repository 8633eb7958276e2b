# RotationPolicy: how and when the nodes of the selected NodePools are rotated.
# The spec lives twice: here for the API server, and in hooks/protocol/policy_shapes.py for the hooks;
# tests/protocol/test_crd.py holds both together. List sizes and text lengths are bounded, so that
# the cost of the rules stays within the API server's budget.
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
          description: Whether the policy is valid and uncontested.
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Matched
          type: integer
          description: How many NodePools this policy governs.
          jsonPath: .status.matchedNodePools
        - name: Rotating
          type: integer
          description: How many of them have a rotation in flight.
          jsonPath: .status.rotatingNodePools
        - name: Next window
          type: string
          description: When a maintenance window opens next.
          jsonPath: .status.nextWindow
        - name: Open now
          type: boolean
          description: Whether a maintenance window is open, exclusions aside.
          jsonPath: .status.windowOpen
        - name: Held by
          type: string
          description: What keeps rotations from starting even in a window.
          jsonPath: .status.heldBy
        - name: Age
          type: date
          description: When the policy was created.
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: >-
            RotationPolicy says when and how the nodes of the selected NodePools are replaced, one
            at a time and each with its successor first, before Karpenter's expireAfter would do it.
          type: object
          required: [spec]
          properties:
            apiVersion:
              type: string
              description: Version of the schema of this object.
            kind:
              type: string
              description: Kind of this object.
            metadata:
              type: object
            spec:
              description: What the operator wants.
              type: object
              required: [nodePoolSelector, maintenanceWindows]
              properties:
                nodePoolSelector:
                  description: >-
                    Which NodePools this policy governs, by their labels; {} selects all. Of several
                    policies that select a NodePool the one with the most constraints wins; a tie
                    stops rotation of that NodePool.
                  type: object
                  properties:
                    matchLabels:
                      description: Labels that the NodePool must have; each counts as one constraint.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      x-kubernetes-validations:
                        - rule: self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: keys of matchLabels must be label keys such as example.com/team
                    matchExpressions:
                      description: Further requirements; each counts as one constraint.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: atomic
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key:
                            description: The label's key.
                            type: string
                            maxLength: 317
                            pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          operator:
                            description: How the label is compared with the values.
                            type: string
                            enum: [In, NotIn, Exists, DoesNotExist]
                          values:
                            description: The values for In and NotIn; the other operators have none.
                            type: array
                            maxItems: 64
                            x-kubernetes-list-type: atomic
                            items:
                              type: string
                              maxLength: 63
                              pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                        x-kubernetes-validations:
                          - rule: (has(self.values) && size(self.values) > 0) == (self.operator in ['In', 'NotIn'])
                            message: values must be given for In and NotIn, and only there
                            fieldPath: .values
                            reason: FieldValueInvalid
                maintenanceWindows:
                  description: >-
                    When rotations may start; the union of all entries. A rotation in flight goes on
                    past the end of a window.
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
                          Time zone by its name in the IANA database, for example Asia/Tokyo. A name
                          that doesn't exist makes the policy invalid.
                        type: string
                        maxLength: 64
                        pattern: ^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+)*$
                      days:
                        description: >-
                          Days on which the window starts. One that crosses midnight belongs to the
                          day on which it starts.
                        type: array
                        minItems: 1
                        maxItems: 7
                        x-kubernetes-list-type: atomic
                        items:
                          type: string
                          enum: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
                      start:
                        description: When the window opens, HH:MM from 00:00 to 23:59.
                        type: string
                        maxLength: 16
                        pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                      end:
                        description: >-
                          When the window closes, HH:MM from 00:00 to 24:00. One that isn't later
                          than the start is of the next day; 00:00 and 24:00 are both the midnight
                          that follows the start.
                        type: string
                        maxLength: 16
                        pattern: ^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$
                    x-kubernetes-validations:
                      - rule: self.start != self.end
                        message: "end must differ from start: a whole day is from 00:00 to 24:00"
                        fieldPath: .end
                        reason: FieldValueInvalid
                exclusions:
                  description: Spans of time in which nothing starts, whatever the windows say.
                  type: array
                  maxItems: 256
                  x-kubernetes-list-type: atomic
                  items:
                    type: object
                    required: [start, end]
                    properties:
                      start:
                        description: First moment, RFC 3339, for example 2026-12-24T00:00:00Z.
                        type: string
                        format: date-time
                        maxLength: 35
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      end:
                        description: First moment that is no longer excluded, RFC 3339.
                        type: string
                        format: date-time
                        maxLength: 35
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      reason:
                        description: Why, for people.
                        type: string
                        maxLength: 256
                    x-kubernetes-validations:
                      - rule: self.start < self.end
                        message: end must be later than start
                        fieldPath: .end
                        reason: FieldValueInvalid
                ageThreshold:
                  description: >-
                    Age from which a node is rotated: "auto" derives it from expireAfter, the windows
                    and minRotationChances; a Go duration such as 240h overrides that.
                  type: string
                  maxLength: 64
                  pattern: ^(auto|[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+))$
                  default: auto
                  x-kubernetes-validations:
                    - rule: self == 'auto' || duration(self) >= duration('1us')
                      message: ageThreshold must be greater than zero, or auto
                minRotationChances:
                  description: >-
                    How many maintenance windows each node is sure to get before its deadline. With 1
                    there is no second try when one is missed.
                  type: integer
                  minimum: 1
                  maximum: 100000
                  default: 2
                suspend:
                  description: Whether nothing starts; a rotation in flight goes on.
                  type: boolean
                  default: false
                dryRun:
                  description: Whether nothing starts, but what would have started is reported.
                  type: boolean
                  default: false
                rotateDrifted:
                  description: >-
                    Whether NodeClaims with the condition Drifted are due, after those whose deadline
                    is near. Unset it is false.
                  type: boolean
                strategy:
                  description: >-
                    Surge brings the successor first. Recreate deletes one node after the other, each
                    once the last one's replacement is up: for NodePools that can't have one more
                    node. Unset it is Surge.
                  type: string
                  enum: [Surge, Recreate]
                surge:
                  description: How one rotation proceeds.
                  type: object
                  default: {}
                  properties:
                    maxUnavailable:
                      description: How many nodes with Pods of one workload are rotated at once; only 1 exists.
                      type: integer
                      enum: [1]
                      default: 1
                    parallelism:
                      description: >-
                        How many nodes of a NodePool are rotated at once, as long as they share no
                        workload. Unset, and with strategy Recreate, it is 1.
                      type: integer
                      minimum: 1
                      maximum: 50
                    cordon:
                      description: >-
                        When the old node is cordoned: AtOnce, or WhenReady, only once its successor
                        runs; for workloads that react to a cordon. Unset it is AtOnce.
                      type: string
                      enum: [AtOnce, WhenReady]
                    readyTimeout:
                      description: >-
                        How long a successor may take to be ready, a Go duration above zero; then the
                        attempt is rolled back.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 15m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: readyTimeout must be greater than zero, for example 15m
                    cooldownAfter:
                      description: Pause after a success, a Go duration; may be 0s.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 10m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: cooldownAfter must not be negative
                    failurePause:
                      description: >-
                        Pause after a failure, a Go duration; may be 0s. Unset it is the longer one of
                        10m and cooldownAfter.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: failurePause must not be negative
                    drainEstimate:
                      description: >-
                        How long a drain is expected to take, a Go duration above zero; for the
                        throughput forecast only. Unset it is the shorter one of 10m and
                        terminationGracePeriod.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: drainEstimate must be greater than zero, for example 10m
                    provisioningEstimate:
                      description: >-
                        How long a successor is expected to take, a Go duration above zero; for the
                        throughput forecast only. Unset it is the shorter one of 5m and readyTimeout.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: provisioningEstimate must be greater than zero, for example 5m
                    retryBackoff:
                      description: >-
                        Wait before a node is tried again after a failure, a Go duration above zero;
                        it doubles with each failure, to 8 times this at most.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      default: 30m
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: retryBackoff must be greater than zero, for example 30m
                    matchNodeRequirements:
                      description: Which properties of the old node its successor shares.
                      type: object
                      default: {}
                      properties:
                        required:
                          description: >-
                            Label keys whose values the successor must share. Without
                            topology.kubernetes.io/zone, Pods with zonal volumes may strand.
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
                          description: Label keys whose values the successor shares if it can.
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
                        What happens to a node whose deadline is too near for a surge.
                      type: object
                      default: {}
                      properties:
                        enabled:
                          description: >-
                            Whether it is deleted in the window without a successor; its Pods'
                            disruption budgets still hold.
                          type: boolean
                          default: false
                safety:
                  description: How rotations protect workloads. All checks are on by default.
                  type: object
                  properties:
                    workloadChecks:
                      description: >-
                        Enforce skips nodes whose drain would harm a workload, waits for moved workloads
                        to recover, and halts the NodePool if they do not. Warn emits Events, but neither
                        waits nor halts. The default is Enforce.
                      type: string
                      enum: [Enforce, Warn]
                    onLastChance:
                      description: >-
                        What happens to a skipped node when waiting longer would miss its deadline. Rotate
                        rotates the node anyway, with a Warning. Expire leaves the node to Karpenter. The
                        default is Rotate.
                      type: string
                      enum: [Rotate, Expire]
                    recoveryTimeout:
                      description: >-
                        How long the moved workloads may take to be Ready again after the old node is
                        gone, as a Go duration above zero. The default is 15m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('1us')
                          message: recoveryTimeout must be greater than zero, for example 15m
                    canarySoak:
                      description: >-
                        How long a node with a new image or template must run Ready Pods before more nodes
                        are drained, as a Go duration. It may be 0s. The default is 5m.
                      type: string
                      maxLength: 64
                      pattern: ^[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|µs|μs|ms|s|m|h))+)$
                      x-kubernetes-validations:
                        - rule: duration(self) >= duration('0s')
                          message: canarySoak must not be negative, for example 5m
                    failureThreshold:
                      description: >-
                        The number of consecutive rotations that must fail verification for the NodePool
                        to be halted. The default is 1.
                      type: integer
                      minimum: 1
                      maximum: 100
                    operatorManagedBudgets:
                      description: >-
                        Selects, by their labels, the PodDisruptionBudgets that an operator opens only
                        after a cordon or an eviction attempt. Rotations do not wait for them. By default
                        none is selected, and {} selects all.
                      type: object
                      properties:
                        matchLabels:
                          description: Labels that the PodDisruptionBudget must have; each counts as one constraint.
                          type: object
                          maxProperties: 64
                          additionalProperties:
                            type: string
                            maxLength: 63
                            pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                          x-kubernetes-validations:
                            - rule: self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                              message: keys of matchLabels must be label keys such as example.com/team
                        matchExpressions:
                          description: Further requirements; each counts as one constraint.
                          type: array
                          maxItems: 64
                          x-kubernetes-list-type: atomic
                          items:
                            type: object
                            required: [key, operator]
                            properties:
                              key:
                                description: The label's key.
                                type: string
                                maxLength: 317
                                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                              operator:
                                description: How the label is compared with the values.
                                type: string
                                enum: [In, NotIn, Exists, DoesNotExist]
                              values:
                                description: The values for In and NotIn; the other operators have none.
                                type: array
                                maxItems: 64
                                x-kubernetes-list-type: atomic
                                items:
                                  type: string
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                            x-kubernetes-validations:
                              - rule: (has(self.values) && size(self.values) > 0) == (self.operator in ['In', 'NotIn'])
                                message: values must be given for In and NotIn, and only there
                                fieldPath: .values
                                reason: FieldValueInvalid
                prePull:
                  description: Reserved for pulling images in advance.
                  type: object
                  default: {}
                  properties:
                    enabled:
                      description: Only false exists.
                      type: boolean
                      enum: [false]
                      default: false
            status:
              description: What was observed; nothing is ever decided on it.
              type: object
              properties:
                observedGeneration:
                  description: Generation of the spec that this status is about.
                  type: integer
                  format: int64
                  minimum: 0
                matchedNodePools:
                  description: How many NodePools this policy governs.
                  type: integer
                  minimum: 0
                rotatingNodePools:
                  description: How many of them have a rotation in flight.
                  type: integer
                  minimum: 0
                windowOpen:
                  description: Whether a maintenance window is open, exclusions aside.
                  type: boolean
                heldBy:
                  description: >-
                    What keeps rotations from starting even in a window, in one NodePool or all:
                    words with commas between them. The message of Ready says more.
                  type: string
                  maxLength: 256
                nextWindow:
                  description: >-
                    When a maintenance window opens next, exclusions aside; absent for windows that
                    never close.
                  type: string
                  format: date-time
                pools:
                  description: The governed NodePools, by name, the first 50.
                  type: array
                  maxItems: 50
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        description: The NodePool's name.
                        type: string
                        maxLength: 253
                      phase:
                        description: "Where its rotation is: Idle, Surging or Draining."
                        type: string
                        maxLength: 64
                      nodeClaim:
                        description: The NodeClaim that is rotated; of several the first.
                        type: string
                        maxLength: 253
                      rotations:
                        description: All rotations in flight, while there are several.
                        type: array
                        maxItems: 50
                        x-kubernetes-list-type: atomic
                        items:
                          type: object
                          properties:
                            nodeClaim:
                              description: The NodeClaim that is rotated.
                              type: string
                              maxLength: 253
                            phase:
                              description: Surging or Draining.
                              type: string
                              maxLength: 64
                      ageThreshold:
                        description: Age from which its nodes are rotated, a Go duration.
                        type: string
                        maxLength: 64
                      capacity:
                        description: How many rotations fit one window.
                        type: integer
                        minimum: 0
                      lastRotationAt:
                        description: When its last rotation ended well.
                        type: string
                        format: date-time
                      findings:
                        description: Codes of what is wrong or doubtful with its settings.
                        type: array
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                        items:
                          type: string
                          maxLength: 64
                      verifying:
                        description: >-
                          The number of finished rotations whose workloads have not been verified yet.
                          Absent if there are none.
                        type: integer
                        minimum: 0
                      canary:
                        description: >-
                          The name of the old NodeClaim, while a rotation onto an unproven revision runs
                          or is being verified. No other node is drained in the meantime.
                        type: string
                        maxLength: 253
                      halted:
                        description: >-
                          True while the NodePool is halted because rotations failed verification, and
                          absent otherwise. The condition Halted has the details.
                        type: boolean
                      driftLoop:
                        description: >-
                          True while the NodePool's new nodes are known to be Drifted from their creation,
                          and absent otherwise.
                        type: boolean
                conditions:
                  description: >-
                    Ready is True with reason Accepted when the policy is valid and uncontested. It is
                    False with Invalid when the policy, or what it means for one of its NodePools, can't
                    work, else with Conflict when another policy selects a NodePool just as specifically.
                    Halted is present, and True with reason VerificationFailed, only while one of the
                    policy's NodePools is halted. Its message names the workloads and the images.
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, lastTransitionTime, reason, message]
                    properties:
                      type:
                        description: What the condition is about.
                        type: string
                        maxLength: 316
                      status:
                        description: Whether it holds.
                        type: string
                        enum: ["True", "False", Unknown]
                      observedGeneration:
                        description: Generation of the spec that it is about.
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        description: When its status changed.
                        type: string
                        format: date-time
                      reason:
                        description: Why, as one word.
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        description: Why, for people.
                        type: string
                        maxLength: 32768
