{{/* Fails if the chart value named .value has an invalid or reserved entry. .entries is the content of that value.
.areLabels is false for annotations. .reserved lists further patterns of keys that this value must not have. */}}
{{- define "noderotation.checkMetadata" }}
  {{- $reserved := append .reserved "(^|[.])(noderotation[.]io|karpenter[.]sh|metacontroller[.]k8s[.]io)/" }}
  {{- if .areLabels }}
    {{- $reserved = append $reserved "^app[.]kubernetes[.]io/(name|instance|component|part-of|managed-by)$" }}
  {{- end }}
  {{- range $key, $text := .entries }}
    {{- if not (regexMatch "^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$" $key) }}
      {{- fail (printf "%s has the invalid key %q. Write a key like team or example.com/team." $.value $key) }}
    {{- else if regexMatch (join "|" $reserved) $key }}
      {{- fail (printf "%s has the reserved key %q with the value %q. Remove that key, or write a key of your own like example.com/team." $.value $key $text) }}
    {{- else if and $.areLabels (not (regexMatch "^([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$" $text)) }}
      {{- fail (printf "%s gives %s the invalid value %q. Write at most 63 letters, digits, '-', '_' and '.', and begin and end with a letter or digit." $.value $key $text) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Adds .labels to .metadata. A label that .metadata already has keeps its value, even if that value is empty. */}}
{{- define "noderotation.addLabels" }}
  {{- range $key, $text := .labels }}
    {{- if not $.metadata.labels }}
      {{- $_ := set $.metadata "labels" dict }}
    {{- end }}
    {{- if not (hasKey $.metadata.labels $key) }}
      {{- $_ := set $.metadata.labels $key $text }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Returns .object as a YAML document, with the value commonLabels added. Every object is rendered by this template. */}}
{{- define "noderotation.document" }}
  {{- include "noderotation.addLabels" (dict "metadata" .object.metadata "labels" .root.Values.commonLabels) }}
---
{{ toYaml .object }}
{{- end }}
