{{- $secret := include "noderotation.tokenSecret" (dict "name" "noderotation-hook-token") | fromYaml }}
{{- if not (include "noderotation.metacontroller" . | fromYaml).own }}
  {{- if .Values.token.create }}
    {{- $_ := set $secret.metadata "annotations" (dict "helm.sh/resource-policy" "keep") }}
    {{- include "noderotation.document" (dict "root" . "object" $secret) }}
  {{- end }}
{{- else }}
  {{- /* Helm keeps the token of an earlier revision, which nothing reads any more. */}}
  {{- $live := lookup "v1" "Secret" $secret.metadata.namespace $secret.metadata.name }}
  {{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .Release.Name }}
    {{- include "noderotation.deletionHook" (dict "root" . "object" (omit $secret "data") "events" "post-install,post-upgrade") }}
  {{- end }}
{{- end }}
