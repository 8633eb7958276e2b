{{/* Applies the chart's values to .object, which is a server's Deployment. .own contains the server's replicas and
resources, and .env contains its environment variables. */}}
{{- define "noderotation.server" }}
  {{- $values := .root.Values }}
  {{- $pod := .object.spec.template }}
  {{- $container := first $pod.spec.containers }}
  {{- $_ := set .object.spec "replicas" .own.replicas }}
  {{- range list .object $pod }}
    {{- $_ = set .metadata.labels "app.kubernetes.io/version" $.root.Chart.AppVersion }}
  {{- end }}
  {{- /* podLabels is added first, so that it takes precedence over commonLabels. */}}
  {{- include "noderotation.addLabels" (dict "metadata" $pod.metadata "labels" $values.podLabels) }}
  {{- include "noderotation.addLabels" (dict "metadata" $pod.metadata "labels" $values.commonLabels) }}

  {{- $annotations := deepCopy ($values.podAnnotations | default dict) }}
  {{- if $values.drain.enabled }}
    {{- /* Both servers read the ConfigMap only at startup, so a changed checksum restarts them. */}}
    {{- $_ = set $annotations "checksum/drain" (pick $values.drain "rolloutTimeout" "enabledAnnotation" "protectLastReplica" | toJson | sha256sum) }}
  {{- end }}
  {{- with $annotations }}
    {{- $_ = merge $pod.metadata (dict "annotations" .) }}
  {{- end }}

  {{- range $field := list "priorityClassName" "nodeSelector" "tolerations" "imagePullSecrets" }}
    {{- $_ = unset $pod.spec $field }}
    {{- with get $values $field }}
      {{- $_ = set $pod.spec $field . }}
    {{- end }}
  {{- end }}
  {{- $_ = mergeOverwrite $pod.spec.affinity ($values.affinity | default dict) }}
  {{- with $values.topologySpreadConstraints }}
    {{- /* Each server needs its own copy, because the servers have different selectors. */}}
    {{- $constraints := deepCopy . }}
    {{- range $constraints }}
      {{- if not (kindIs "map" .labelSelector) }}
        {{- $_ = set . "labelSelector" $.object.spec.selector }}
      {{- end }}
    {{- end }}
    {{- $_ = set $pod.spec "topologySpreadConstraints" $constraints }}
  {{- end }}

  {{- with $values.image }}
    {{- $version := empty .digest | ternary (print ":" (.tag | default $.root.Chart.AppVersion)) (print "@" .digest) }}
    {{- $_ = set $container "image" (print .repository $version) }}
    {{- $_ = set $container "imagePullPolicy" .pullPolicy }}
  {{- end }}
  {{- $_ = set $container "resources" (.own.resources | default dict) }}

  {{- $env := list }}
  {{- range $container.env }}
    {{- if not (hasKey $.env .name) }}
      {{- $env = append $env . }}
    {{- end }}
  {{- end }}
  {{- range $name, $value := .env }}
    {{- $env = append $env (dict "name" $name "value" (kindIs "string" $value | ternary $value (toJson $value))) }}
  {{- end }}
  {{- $_ = set $container "env" $env }}
{{- end }}
