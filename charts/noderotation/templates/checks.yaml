{{- /* These checks reject a configuration that cannot work, before Helm changes anything. */}}
{{- include "noderotation.settle" . }}
{{- $drain := .Values.drain }}
{{- if and $drain.enabled (eq $drain.certificate "own") (not (contains "BEGIN CERTIFICATE" $drain.caBundle)) }}
  {{- fail "drain.certificate is set to 'own', but drain.caBundle contains no PEM certificate. Pass your CA certificate with --set-file drain.caBundle=ca.crt" }}
{{- end }}
{{- /* Argo CD passes the cluster's APIs, unlike a plain `helm template`. */}}
{{- $rendersOften := or (not .Values.token.create) (.Capabilities.APIVersions.Has "karpenter.sh/v1") }}
{{- if and $drain.enabled (not $drain.token) $rendersOften (not (include "noderotation.isConnected" .)) }}
  {{- fail "Without access to the cluster, the chart would give the eviction webhook a new token in every rendering. Set drain.token to the output of: openssl rand -hex 32" }}
{{- end }}
{{- if and (not (dig "readsSecrets" true .Values.metacontroller)) (not (include "noderotation.metacontroller" . | fromYaml).own) }}
  {{- fail "metacontroller.readsSecrets=false no longer works with a Metacontroller that the chart does not run. Either delete that Metacontroller and set metacontroller.install=true, which needs no Secret. Or let it read Secrets, remove its HTTP_PROXY, and set metacontroller.readsSecrets=true." }}
{{- end }}
{{- with $drain.rolloutTimeout }}
  {{- $start := now }}
  {{- $seconds := ((dateModify . $start).Sub $start).Seconds }}
  {{- if and $drain.enabled (or (le $seconds 0.0) (gt $seconds 86400.0)) }}
    {{- fail (printf "drain.rolloutTimeout is %q. Write a positive duration of at most 24h, such as 10m." .) }}
  {{- end }}
{{- end }}
{{- with (.Values.prometheus | default dict).url }}
  {{- /* The value is not shown, because it may contain credentials. */}}
  {{- if not (regexMatch "^https?://([[][0-9A-Fa-f:.]+[]]|[A-Za-z0-9._-]+)(:[0-9]{1,5})?(/[A-Za-z0-9._~%:/-]*)?$" .) }}
    {{- fail "prometheus.url must be an address without credentials or parameters, like http://prometheus.monitoring.svc:9090. Put credentials into the Secret noderotation-prometheus (docs/guides/on-call.md)." }}
  {{- end }}
{{- end }}
{{- with .Values.monitoring.runbookUrl }}
  {{- /* Prometheus would run text in braces as a template. */}}
  {{- if not (regexMatch "^https?://[^\\s#{}]+$" .) }}
    {{- fail (printf "monitoring.runbookUrl is %q. Write the address of your copy of the runbook, without an anchor, like https://git.example.com/noderotation/docs/runbook.md." .) }}
  {{- end }}
{{- end }}
{{- with .Values.notifications }}
  {{- if and .enabled (not (trim (.clusterName | default ""))) }}
    {{- fail "notifications.enabled is true, but notifications.clusterName is empty. Write a name that tells your team which cluster a message is about, like prod-eu." }}
  {{- end }}
{{- end }}
{{- if hasKey (.Values.env | default dict) "NODEROTATION_PLACEHOLDER_IMAGE" }}
  {{- fail "Do not set env.NODEROTATION_PLACEHOLDER_IMAGE. Set the value placeholderImage instead." }}
{{- end }}
{{- range $value, $variable := dict "placeholderLabels" "NODEROTATION_PLACEHOLDER_LABELS" "placeholderAnnotations" "NODEROTATION_PLACEHOLDER_ANNOTATIONS" }}
  {{- if hasKey ($.Values.env | default dict) $variable }}
    {{- fail (printf "Do not set env.%s. Set the value %s instead." $variable $value) }}
  {{- end }}
  {{- include "noderotation.checkMetadata" (dict "value" $value "entries" (index $.Values $value) "areLabels" (eq $value "placeholderLabels") "reserved" list) }}
{{- end }}
{{- /* The chart or Kubernetes sets these labels on the servers' Pods, the Namespace or the dashboard. */}}
{{- $reserved := list "^app[.]kubernetes[.]io/version$" "^pod-template-hash$" "^kubernetes[.]io/metadata[.]name$" "^pod-security[.]kubernetes[.]io/" "^grafana_dashboard$" }}
{{- /* On the ClusterRoles, such a label would add noderotation's permissions to the roles view, edit or admin. */}}
{{- $reserved = append $reserved "^rbac[.]authorization[.]k8s[.]io/" }}
{{- range $value := list "commonLabels" "podLabels" }}
  {{- include "noderotation.checkMetadata" (dict "value" $value "entries" (index $.Values $value) "areLabels" true "reserved" $reserved) }}
{{- end }}
{{- if and $drain.enabled $drain.hostNetwork }}
  {{- $ports := required "drain.hostNetwork needs drain.hostPorts. Upgrade with --reset-then-reuse-values instead of --reuse-values." $drain.hostPorts }}
  {{- if eq (int $ports.webhook) (int $ports.metrics) }}
    {{- fail (printf "drain.hostPorts.webhook and drain.hostPorts.metrics are both %d. Choose two different ports." (int $ports.webhook)) }}
  {{- end }}
  {{- with get ($drain.env | default dict) "NODEROTATION_BIND" }}
    {{- fail (printf "drain.env.NODEROTATION_BIND is '%v', but drain.hostNetwork is true. Remove that variable, and set drain.hostPorts instead." .) }}
  {{- end }}
  {{- /* The chart changes the level itself only in a namespace that belongs to this release. */}}
  {{- $namespace := lookup "v1" "Namespace" "" "node-rotation-system" }}
  {{- $level := dig "metadata" "labels" "pod-security.kubernetes.io/enforce" "privileged" $namespace }}
  {{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $namespace }}
  {{- if and (ne $level "privileged") (or (ne $owner .Release.Name) (eq .Release.Namespace "node-rotation-system")) }}
    {{- fail (printf "drain.hostNetwork is true, but the namespace node-rotation-system enforces the Pod Security level '%s', which forbids hostNetwork. Read docs/guides/install-options.md#the-helm-chart, then run: kubectl label namespace node-rotation-system pod-security.kubernetes.io/enforce=privileged --overwrite" $level) }}
  {{- end }}
{{- end }}

{{- /* The remaining checks run only if Helm is connected to a cluster. */}}
{{- if include "noderotation.isConnected" . }}
  {{- $served := .Capabilities.APIVersions }}
  {{- $metacontroller := include "noderotation.metacontroller" . | fromYaml }}
  {{- $monitoring := include "noderotation.monitoring" . | fromYaml }}
  {{- /* The image is a default of the chart, so Helm does not keep it for the next upgrade. */}}
  {{- range (lookup "apps/v1" "Deployment" "node-rotation-system" "noderotation-hooks" | dig "spec" "template" "spec" "containers" list) }}
    {{- $installed := regexReplaceAll "(:[^:/@]+)?(@.*)?$" .image "" }}
    {{- if and (eq .name "hooks") (eq $.Values.image.repository "noderotation-hooks") (contains "/" $installed) }}
      {{- fail (printf "This chart was written without IMAGE, but noderotation runs the image %s. Run `make chart IMAGE=%s`, or add --set image.repository=%s." .image $installed $installed) }}
    {{- end }}
  {{- end }}
  {{- if not ($served.Has "karpenter.sh/v1") }}
    {{- fail "The cluster does not serve the API karpenter.sh/v1. Install Karpenter 1.0 or later first." }}
  {{- else if not (or ($served.Has "metacontroller.k8s.io/v1alpha1") $metacontroller.own) }}
    {{- with $metacontroller.existing }}
      {{- fail (printf "%s runs Metacontroller, but Metacontroller's CRDs are missing. Install its CRDs, or delete that workload." .) }}
    {{- end }}
    {{- fail "Metacontroller is not installed in the cluster. Set metacontroller.install=auto, or install Metacontroller first." }}
  {{- else if and $drain.enabled (eq $drain.certificate "cert-manager") (not ($served.Has "cert-manager.io/v1")) }}
    {{- fail "The graceful drain needs a certificate, but cert-manager is not installed. Install cert-manager first, or set drain.certificate=auto." }}
  {{- else if and $monitoring.enabled (not $monitoring.served) }}
    {{- fail "The Prometheus Operator is not installed in the cluster. Install the operator first, or set monitoring.enabled=auto." }}
  {{- else if and .Values.policies (not ($served.Has "noderotation.io/v1alpha1")) }}
    {{- fail "Helm cannot create RotationPolicies in the same step as their CRD. Install with --set policies=null first, then run helm upgrade without that flag." }}
  {{- end }}
{{- end }}
