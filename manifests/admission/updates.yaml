# Maps are compared key by key, so that a field of a later Kubernetes or Karpenter is protected too. The metadata cannot be
# compared as a whole, because managedFields and generation change with every write.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: noderotation-updates
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [nodes, pods], operations: [UPDATE]}
      - {apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [UPDATE]}
      - {apiGroups: [karpenter.sh], apiVersions: [v1], resources: [nodeclaims, nodepools], operations: [UPDATE]}
  matchConditions:
    - name: ours
      expression: request.userInfo.?username.orValue('').startsWith('system:serviceaccount:node-rotation-system:noderotation-')
  variables:
    # The prefixes of the labels and annotations that mutating webhooks may change, beyond the stamps that are recognized
    # below. This variable stays first, because the chart and overlays replace it.
    - name: tolerated
      expression: dyn([])
    - name: kind
      expression: request.kind.kind
    # What noderotation may change in each kind. The drain's prefix also has users' settings, so its keys are listed.
    - name: allowed
      expression: |-
        {
          'Node': {
            'labels': '(lane-[0-9]+[.])?noderotation[.]io/.*|node[.]kubernetes[.]io/exclude-from-external-load-balancers',
            'annotations': '(lane-[0-9]+[.])?noderotation[.]io/.*|karpenter[.]sh/do-not-disrupt',
            'spec': 'taints|unschedulable'
          },
          'Pod': {
            'labels': 'pod-template-hash|(pod-template-hash[.])?noderotation[.]io/detached',
            'annotations': 'karpenter[.]sh/do-not-disrupt|noderotation[.]io/do-not-disrupt-owned',
            'spec': ''
          },
          'Deployment': {
            'labels': '',
            'annotations': 'graceful-drain[.]stonal[.]com/(restarted-at|rolled-for|last-pod-uid|withdrawn-at|kept-pod)',
            'spec': 'template'
          },
          'NodeClaim': {'labels': '', 'annotations': '(lane-[0-9]+[.])?noderotation[.]io/.*', 'spec': ''},
          'NodePool': {'labels': '', 'annotations': '(lane-[0-9]+[.])?noderotation[.]io/.*', 'spec': 'disruption'}
        }[variables.kind]

    # The keys that the write adds, changes or removes in each map.
    - name: newLabels
      expression: dyn(object).metadata.?labels.orValue({})
    - name: oldLabels
      expression: dyn(oldObject).metadata.?labels.orValue({})
    - name: labels
      expression: >-
        variables.newLabels.filter(k, variables.oldLabels[?k] != optional.of(variables.newLabels[k])) +
        variables.oldLabels.filter(k, !(k in variables.newLabels))
    - name: newAnnotations
      expression: dyn(object).metadata.?annotations.orValue({})
    - name: oldAnnotations
      expression: dyn(oldObject).metadata.?annotations.orValue({})
    - name: annotations
      expression: >-
        variables.newAnnotations.filter(k, variables.oldAnnotations[?k] != optional.of(variables.newAnnotations[k])) +
        variables.oldAnnotations.filter(k, !(k in variables.newAnnotations))
    - name: newSpec
      expression: dyn(object).?spec.orValue({})
    - name: oldSpec
      expression: dyn(oldObject).?spec.orValue({})
    - name: spec
      expression: >-
        variables.newSpec.filter(k, variables.oldSpec[?k] != optional.of(variables.newSpec[k])) +
        variables.oldSpec.filter(k, !(k in variables.newSpec))
    - name: newDisruption
      expression: dyn(object).spec.?disruption.orValue({})
    - name: oldDisruption
      expression: dyn(oldObject).spec.?disruption.orValue({})
    - name: disruption
      expression: >-
        variables.newDisruption.filter(k, variables.oldDisruption[?k] != optional.of(variables.newDisruption[k])) +
        variables.oldDisruption.filter(k, !(k in variables.newDisruption))
    - name: newPodMetadata
      expression: dyn(object).spec.template.?metadata.orValue({})
    - name: oldPodMetadata
      expression: dyn(oldObject).spec.template.?metadata.orValue({})
    - name: podMetadata
      expression: >-
        variables.newPodMetadata.filter(k, variables.oldPodMetadata[?k] != optional.of(variables.newPodMetadata[k])) +
        variables.oldPodMetadata.filter(k, !(k in variables.newPodMetadata))
    - name: newPodAnnotations
      expression: dyn(object).spec.template.?metadata.?annotations.orValue({})
    - name: oldPodAnnotations
      expression: dyn(oldObject).spec.template.?metadata.?annotations.orValue({})
    - name: podAnnotations
      expression: >-
        variables.newPodAnnotations.filter(k, variables.oldPodAnnotations[?k] != optional.of(variables.newPodAnnotations[k])) +
        variables.oldPodAnnotations.filter(k, !(k in variables.newPodAnnotations))

    # A policy sees the object after all mutating webhooks, whose stamps must stop no rotation. Before it calls them, the API server
    # enters each key that a client sets into managedFields. So a key that is missing from the client's entry is a stamp. That entry
    # is known if the request names it, or else it can be any. The API server merges surplus entries into ancient-changes.
    - name: managers
      expression: dyn(object).metadata.?managedFields.orValue([])
    - name: written
      expression: >-
        variables.managers.filter(m, dyn(request.options).?fieldManager.orValue('') != 'noderotation' ||
        m.?manager.orValue('') in ['noderotation', 'ancient-changes']).map(m, m.?fieldsV1.orValue({}))
    # Unchanged entries prove nothing, because the API server keeps them if it cannot track a write.
    - name: isTracked
      expression: size(variables.managers) > 0 && variables.managers != dyn(oldObject).metadata.?managedFields.orValue([])
    # But they also stay if noderotation writes a key twice in a second. So only Nodes and Pods need the proof, whose keys can
    # redirect traffic. For the other kinds, it is enough that the key is no setting of Karpenter or of the graceful drain.
    - name: findsStamps
      expression: variables.isTracked || !(variables.kind in ['Node', 'Pod'])
    - name: settings
      expression: "'^(.*[.])?(karpenter|graceful-drain)[.][^/]*/'"
    - name: foreignLabels
      expression: >-
        variables.labels.filter(k, !k.matches('^(' + variables.allowed.labels + ')$') &&
        !variables.tolerated.exists(p, k.startsWith(p)) &&
        !(variables.findsStamps && k in variables.newLabels && !k.matches(variables.settings) &&
        !variables.written.exists(f, f[?'f:metadata'][?'f:labels'][?('f:' + k)].hasValue())))
    - name: foreignAnnotations
      expression: >-
        variables.annotations.filter(k, !k.matches('^(' + variables.allowed.annotations + ')$') &&
        !variables.tolerated.exists(p, k.startsWith(p)) &&
        !(variables.findsStamps && k in variables.newAnnotations && !k.matches(variables.settings) &&
        !variables.written.exists(f, f[?'f:metadata'][?'f:annotations'][?('f:' + k)].hasValue())))
    - name: foreignPodAnnotations
      expression: >-
        variables.podAnnotations.filter(k, k != 'kubectl.kubernetes.io/restartedAt' &&
        !variables.tolerated.exists(p, k.startsWith(p)) &&
        !(variables.isTracked && k in variables.newPodAnnotations &&
        !variables.written.exists(f, f[?'f:spec'][?'f:template'][?'f:metadata'][?'f:annotations'][?('f:' + k)].hasValue())))
    - name: foreignFields
      expression: variables.spec.filter(k, !k.matches('^(' + variables.allowed.spec + ')$'))

    # A detach renames one label of a Pod, and adds the Deployment as an owner. Giving the Pod back undoes both.
    - name: hashLabels
      expression: variables.labels.filter(k, variables.kind == 'Pod' && k.matches('^(' + variables.allowed.labels + ')$'))
    - name: swaps
      expression: >-
        request.userInfo.username.endsWith(':noderotation-hooks') &&
        size(variables.hashLabels) == 2 && 'pod-template-hash' in variables.hashLabels &&
        variables.newLabels[?variables.hashLabels[0]] == variables.oldLabels[?variables.hashLabels[1]] &&
        !(variables.hashLabels[0] in variables.oldLabels) && !(variables.hashLabels[1] in variables.newLabels)
    - name: newOwners
      expression: dyn(object).metadata.?ownerReferences.orValue([])
    - name: oldOwners
      expression: dyn(oldObject).metadata.?ownerReferences.orValue([])
    - name: owners
      expression: >-
        variables.newOwners.filter(o, !(o in variables.oldOwners)) + variables.oldOwners.filter(o, !(o in variables.newOwners))
    - name: newTaints
      expression: dyn(object).?spec.?taints.orValue([])
    - name: oldTaints
      expression: dyn(oldObject).?spec.?taints.orValue([])
  validations:
    - expression: size(variables.foreignFields) == 0
      messageExpression: "'noderotation may not change spec.' + string(variables.foreignFields[0])"
      reason: Forbidden
    - expression: size(variables.foreignLabels) == 0
      messageExpression: "'noderotation may not change the label ' + string(variables.foreignLabels[0])"
      reason: Forbidden
    - expression: size(variables.foreignAnnotations) == 0
      messageExpression: "'noderotation may not change the annotation ' + string(variables.foreignAnnotations[0])"
      reason: Forbidden
    # Without Karpenter's finalizer, a node would go without a drain.
    - expression: dyn(object).metadata.?finalizers.orValue([]) == dyn(oldObject).metadata.?finalizers.orValue([])
      message: noderotation may not change finalizers
      reason: Forbidden
    - expression: size(variables.hashLabels) == 0 || variables.swaps
      message: only the hook server may rename pod-template-hash, and it must keep the value
      reason: Forbidden
    - expression: >-
        size(variables.owners) <= (variables.swaps ? 1 : 0) &&
        variables.owners.all(o, o.kind == 'Deployment' && !o.?controller.orValue(false))
      message: noderotation may change no owner, except for the Deployment of a Pod that it detaches or gives back
      reason: Forbidden
    - expression: variables.kind != 'Node' || 'karpenter.sh/nodepool' in variables.oldLabels
      message: noderotation may change only the Nodes of Karpenter
      reason: Forbidden
    # A NoExecute taint would delete Pods regardless of PodDisruptionBudgets.
    - expression: >-
        variables.newTaints.filter(t, t.key != 'noderotation.io/closed') == variables.oldTaints.filter(t, t.key != 'noderotation.io/closed') &&
        variables.newTaints.all(t, t in variables.oldTaints || t.effect == 'NoSchedule')
      message: noderotation may add or remove only the taint noderotation.io/closed:NoSchedule
      reason: Forbidden
    - expression: >-
        variables.kind != 'Deployment' ||
        (variables.newSpec.template.spec == variables.oldSpec.template.spec && variables.podMetadata.all(k, k == 'annotations'))
      message: noderotation may not change the Pod template
      reason: Forbidden
    - expression: variables.kind != 'Deployment' || size(variables.foreignPodAnnotations) == 0
      messageExpression: "'noderotation may not change the annotation ' + string(variables.foreignPodAnnotations[0])"
      reason: Forbidden
    # A NodePool without spec.disruption also gets the fields that Karpenter requires or defaults. Metacontroller's permission to
    # update NodePools is not enough, because a user can decline the budgets.
    - expression: >-
        variables.kind != 'NodePool' || size(variables.disruption) == 0 ||
        (variables.disruption.all(k, k == 'budgets' || size(variables.oldDisruption) == 0) &&
        authorizer.requestResource.check('patch').allowed())
      message: noderotation may change only the budgets in spec.disruption, and only with the permission to patch NodePools
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: noderotation-updates
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: admission
    app.kubernetes.io/part-of: noderotation
spec:
  policyName: noderotation-updates
  validationActions: [Deny]
