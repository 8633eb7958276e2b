# A Pod that noderotation creates can hold capacity, but can reach neither a credential nor its node. The policy does not
# rely on Pod Security, because the namespace is privileged if the eviction webhook uses the host network.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderotation-pod-creations
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
  matchConditions:
    - name: ours
      expression: request.userInfo.?username.orValue('').startsWith('system:serviceaccount:node-rotation-system:noderotation-')
  variables:
    - name: containers
      expression: object.spec.containers + object.spec.?initContainers.orValue([])
    - name: contexts
      expression: >-
        variables.containers.map(c, dyn(c.?securityContext.orValue({}))) + [dyn(object.spec.?securityContext.orValue({}))]
  validations:
    - expression: >-
        request.namespace == 'node-rotation-system' && object.metadata.name.matches('^noderotation-(surge|prepull)-') &&
        object.metadata.?labels[?'app.kubernetes.io/name'].orValue('') in ['noderotation-placeholder', 'noderotation-prepull'] &&
        object.spec.?priorityClassName.orValue('') == 'noderotation-placeholder'
      message: noderotation may create only placeholder and pre-pull Pods
      reason: Forbidden
    - expression: >-
        object.spec.?serviceAccountName.orValue('default') == 'default' && !object.spec.?automountServiceAccountToken.orValue(true)
      message: noderotation may give a Pod no ServiceAccount
      reason: Forbidden
    # A service mesh adds a projected token. The ServiceAccount `default` has no permissions.
    - expression: >-
        object.spec.?volumes.orValue([]).all(v, dyn(v).all(k, k in ['name', 'image', 'emptyDir', 'downwardAPI', 'configMap', 'projected']) &&
        v.?projected.?sources.orValue([]).all(s, !has(s.secret))) &&
        variables.containers.all(c, c.?envFrom.orValue([]).all(e, !has(e.secretRef)) &&
        c.?env.orValue([]).all(e, !e.?valueFrom.?secretKeyRef.hasValue()))
      message: noderotation may give a Pod no Secret and no storage
      reason: Forbidden
    - expression: >-
        !object.spec.?hostNetwork.orValue(false) && !object.spec.?hostPID.orValue(false) && !object.spec.?hostIPC.orValue(false) &&
        object.spec.?securityContext.?runAsNonRoot.orValue(false) &&
        variables.containers.all(c, !c.?securityContext.?allowPrivilegeEscalation.orValue(true) &&
        c.?ports.orValue([]).all(p, p.?hostPort.orValue(0) == 0)) &&
        variables.contexts.all(s, s.?runAsNonRoot.orValue(true) && !s.?privileged.orValue(false) &&
        size(s.?capabilities.?add.orValue([])) + size(s.?sysctls.orValue([])) == 0 &&
        s.?seccompProfile.?type.orValue('') != 'Unconfined' && s.?appArmorProfile.?type.orValue('') != 'Unconfined' &&
        !s.?seLinuxOptions.?type.hasValue() && !s.?windowsOptions.?hostProcess.orValue(false))
      message: noderotation may give a Pod no privilege on its node
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderotation-pod-creations
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  policyName: noderotation-pod-creations
  validationActions: [Deny]
