{{/*
These templates do what manifests/overlays/own-metacontroller does. This one applies that overlay's patch to .object,
which is the hook server's Deployment and already has the chart's other values.
*/}}
{{- define "noderotation.addMetacontroller" }}
  {{- $values := .root.Values.metacontroller }}
  {{- $pod := .object.spec.template.spec }}
  {{- $patch := include "noderotation.file" (dict "files" .root.Files "path" "manifests/overlays/own-metacontroller/deployment.yaml") | fromYaml }}
  {{- $patch = $patch.spec.template.spec }}
  {{- $hooks := first $pod.containers }}
  {{- range $field := list "env" "volumeMounts" }}
    {{- include "noderotation.mergeByName" (dict "into" $hooks "from" (first $patch.containers) "field" $field) }}
  {{- end }}
  {{- include "noderotation.mergeByName" (dict "into" $pod "from" $patch "field" "volumes") }}

  {{- $container := last $patch.containers }}
  {{- $_ := set $container "image" ($values.image | required "metacontroller.install needs metacontroller.image. Upgrade with --reset-then-reuse-values instead of --reuse-values.") }}
  {{- $_ = set $container "resources" ($values.resources | default dict) }}
  {{- $_ = set $pod "containers" (append $pod.containers $container) }}

  {{- $_ = merge $pod.affinity $patch.affinity }}
  {{- with $values.nodeSelector }}
    {{- $own := omit . "kubernetes.io/os" }}
    {{- $shared := omit ($pod.nodeSelector | default dict) "kubernetes.io/os" }}
    {{- if and $own $shared (not (deepEqual $own $shared)) }}
      {{- fail "nodeSelector and metacontroller.nodeSelector choose different nodes, but Metacontroller runs in the hook server's Pods. Remove one of them, or make them equal." }}
    {{- end }}
    {{- $_ = set $pod "nodeSelector" (merge dict ($pod.nodeSelector | default dict) .) }}
  {{- end }}
  {{- range $field := list "tolerations" "imagePullSecrets" }}
    {{- with concat (get $pod $field | default list) (get $values $field | default list) }}
      {{- $_ = set $pod $field (uniq .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Merges the list .field of .from into that of .into, as a strategic merge patch does. */}}
{{- define "noderotation.mergeByName" }}
  {{- $merged := list }}
  {{- $patched := list }}
  {{- range get .from .field }}
    {{- $patched = append $patched .name }}
    {{- if not (hasKey . "$patch") }}{{ $merged = append $merged . }}{{ end }}
  {{- end }}
  {{- range get .into .field }}
    {{- if not (has .name $patched) }}{{ $merged = append $merged . }}{{ end }}
  {{- end }}
  {{- $_ := set .into .field $merged }}
{{- end }}

{{/* Makes a DecoratorController or CompositeController call the hook server in Metacontroller's own Pod. */}}
{{- define "noderotation.callLocally" }}
  {{- $_ := set .metadata.labels "noderotation.io/metacontroller" "own" }}
  {{- range .spec.hooks }}
    {{- $_ = set .webhook "url" (print "http://127.0.0.1:8090" (urlParse .webhook.url).path) }}
    {{- $_ = unset .webhook "authorization" }}
  {{- end }}
{{- end }}
