# An eviction does not pass through this policy. PodDisruptionBudgets limit it instead.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderotation-pod-deletions
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE]}
  matchConditions:
    - name: ours
      expression: request.userInfo.?username.orValue('').startsWith('system:serviceaccount:node-rotation-system:noderotation-')
  validations:
    - expression: >-
        (request.namespace == 'node-rotation-system' && oldObject.metadata.name.matches('^noderotation-(surge|prepull)-')) ||
        !oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
      message: noderotation may delete only its placeholder and pre-pull Pods, and Pods that are not Ready
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderotation-pod-deletions
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  policyName: noderotation-pod-deletions
  validationActions: [Deny]
