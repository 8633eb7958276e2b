{{- /* Returns the objects that run Metacontroller, except for its CRDs and permissions. */}}
{{- define "noderotation.metacontrollerObjects" }}
{{- $values := .Values.metacontroller }}
{{- $labels := dict "app.kubernetes.io/name" "metacontroller" "app.kubernetes.io/part-of" "noderotation" }}
objects:
  {{- $live := lookup "v1" "Namespace" "" $values.namespace }}
  {{- $owner := dig "metadata" "annotations" dict $live }}
  {{- $isOwn := and (eq (get $owner "meta.helm.sh/release-name") .Release.Name) (eq (get $owner "meta.helm.sh/release-namespace") .Release.Namespace) }}
  {{- if and (or (empty $live) $isOwn) (not (has $values.namespace (list .Release.Namespace "node-rotation-system"))) }}
  - apiVersion: v1
    kind: Namespace
    metadata:
      name: {{ quote $values.namespace }}
      labels: {{ toJson $labels }}
      # The user may have put other objects into this namespace, such as their own Metacontroller.
      annotations:
        argocd.argoproj.io/sync-options: Prune=false,Delete=false
        helm.sh/resource-policy: keep
  {{- end }}
  - apiVersion: v1
    kind: ServiceAccount
    metadata:
      name: metacontroller
      namespace: {{ quote $values.namespace }}
      labels: {{ toJson $labels }}
  # A StatefulSet never runs two Pods at once, which would both write to the NodePools.
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata:
      name: metacontroller
      namespace: {{ quote $values.namespace }}
      labels: {{ toJson $labels }}
    spec:
      replicas: 1
      serviceName: metacontroller
      # With the default policy, an upgrade could not replace a Pod that never became Ready.
      podManagementPolicy: Parallel
      selector:
        matchLabels: {app.kubernetes.io/name: metacontroller}
      template:
        metadata:
          labels: {{ merge dict $labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toJson }}
        spec:
          serviceAccountName: metacontroller
          {{- with .Values.priorityClassName }}
          priorityClassName: {{ quote . }}
          {{- end }}
          {{- range $field := list "nodeSelector" "tolerations" "imagePullSecrets" }}
          {{- with get $values $field }}
          {{ $field }}: {{ toJson . }}
          {{- end }}
          {{- end }}
          # On a new node with a bad image, Metacontroller could not stop the rollout of that image.
          affinity:
            nodeAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                # Karpenter provisions no node for a Pod whose heaviest preference is the next one. It accepts
                # this empty term instead. The scheduler skips an empty term, whereas a term that every node
                # matches would halve the effect of the next one.
                - weight: 100
                  preference: {}
                - weight: 99
                  preference:
                    matchExpressions: [{key: karpenter.sh/nodepool, operator: DoesNotExist}]
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: metacontroller
              image: {{ $values.image | required "metacontroller.install needs metacontroller.image. Upgrade with --reset-then-reuse-values instead of --reuse-values." | quote }}
              command: [/usr/bin/metacontroller]
              # The default rate limits delay syncs in a cluster with more than a few NodePools.
              args: [--client-go-qps=100, --client-go-burst=200]
              {{- if not (dig "readsSecrets" true $values) }}
              # Metacontroller treats the hook server as its HTTP proxy, and sends the token as the password.
              env:
                - name: HOOK_TOKEN
                  valueFrom:
                    secretKeyRef: {name: noderotation-hook-token, key: token}
                - name: HTTP_PROXY
                  value: http://metacontroller:$(HOOK_TOKEN)@noderotation-hooks.node-rotation-system.svc:8080
              {{- end }}
              ports: [{name: probes, containerPort: 8081}]
              readinessProbe:
                httpGet: {path: /readyz, port: probes}
                timeoutSeconds: 5
              livenessProbe:
                httpGet: {path: /healthz, port: probes}
                timeoutSeconds: 5
                failureThreshold: 6
              resources: {{ $values.resources | default dict | toJson }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
{{- end }}

{{- include "noderotation.settle" . }}
{{- if (include "noderotation.metacontroller" . | fromYaml).own }}
  {{- $values := .Values.metacontroller }}
  {{- $found := include "noderotation.metacontrollerObjects" . | fromYaml }}
  {{- include "noderotation.read" (dict "files" .Files "found" $found "path" "manifests/overlays/metacontroller-rights/rotation.yaml") }}
  {{- if .Values.drain.enabled }}
    {{- include "noderotation.read" (dict "files" .Files "found" $found "path" "manifests/overlays/metacontroller-rights/drain.yaml") }}
  {{- end }}
  {{- range $found.objects }}
    {{- range .subjects }}
      {{- $_ := set . "namespace" $values.namespace }}
    {{- end }}
    {{- if not (dig "readsSecrets" true $values) }}
      {{- range .rules }}
        {{- $_ := set . "resources" (without .resources "secrets") }}
      {{- end }}
    {{- end }}
    {{- include "noderotation.document" (dict "root" $ "object" .) }}
  {{- end }}
{{- end }}
