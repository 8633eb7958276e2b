{{/*
files/ contains symbolic links to the kustomize manifests, so that each object is defined only once. This template
appends the objects in .path to .found.objects. .path is a YAML file or a directory with a kustomization. The
template skips the paths in the list .declined.
*/}}
{{- define "noderotation.read" }}
  {{- if has .path (.declined | default list) }}
  {{- else if hasSuffix ".yaml" .path }}
    {{- range splitList "\n---\n" (include "noderotation.file" .) }}
      {{- $_ := set $.found "objects" (append $.found.objects (fromYaml (print . "\n"))) }}
    {{- end }}
  {{- else }}
    {{- $kustomization := include "noderotation.file" (dict "files" .files "path" (print .path "/kustomization.yaml")) | fromYaml }}
    {{- range $kustomization.resources }}
      {{- include "noderotation.read" (dict "files" $.files "found" $.found "path" (clean (print $.path "/" .)) "declined" $.declined) }}
    {{- end }}
    {{- range $kustomization.configMapGenerator }}
      {{- $data := dict }}
      {{- range .files }}
        {{- $_ := set $data . (include "noderotation.file" (dict "files" $.files "path" (print $.path "/" .))) }}
      {{- end }}
      {{- $metadata := dict "name" .name "namespace" .namespace "labels" .options.labels }}
      {{- $_ := set $.found "objects" (append $.found.objects (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $data)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "noderotation.file" }}
  {{- .files.Get (print "files/" .path) | required (printf "The chart file files/%s is missing. The chart uses symbolic links, so install it from the repository checkout, or copy it with `helm package`." .path) }}
{{- end }}
