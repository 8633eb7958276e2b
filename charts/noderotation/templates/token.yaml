{{/* Returns the Secret with the hook token. An upgrade keeps the existing token. */}}
{{- define "noderotation.tokenSecret" }}
{{- $live := lookup "v1" "Secret" "node-rotation-system" "noderotation-hook-token" }}
apiVersion: v1
kind: Secret
metadata:
  name: noderotation-hook-token
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/part-of: noderotation
  annotations:
    helm.sh/resource-policy: keep
data:
  token: {{ dig "data" "token" (randAlphaNum 64 | b64enc) $live | quote }}
{{- end }}

{{- if .Values.token.create }}
  {{- $secret := include "noderotation.tokenSecret" . | fromYaml }}
  {{- include "noderotation.document" (dict "root" . "object" $secret) }}
  {{- if not (dig "readsSecrets" true .Values.metacontroller) }}
    {{- /* The kubelet gives the token to Metacontroller, and needs a copy in Metacontroller's namespace. */}}
    {{- $metacontroller := include "noderotation.metacontroller" . | fromYaml }}
    {{- if and $metacontroller.own (ne $metacontroller.namespace $secret.metadata.namespace) }}
      {{- $_ := set $secret.metadata "namespace" $metacontroller.namespace }}
      {{- $_ = unset $secret.metadata "annotations" }}
      {{- include "noderotation.document" (dict "root" . "object" $secret) }}
    {{- end }}
  {{- end }}
{{- end }}
