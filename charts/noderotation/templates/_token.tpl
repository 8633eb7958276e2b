{{/* Returns the Secret .name with the token .given. Without one, an upgrade keeps the existing token. A
webhook's path allows no capital letters. */}}
{{- define "noderotation.tokenSecret" }}
{{- $live := lookup "v1" "Secret" "node-rotation-system" .name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/part-of: noderotation
data:
  token: {{ .given | default "" | b64enc | default (dig "data" "token" (randAlphaNum 64 | lower | b64enc) $live) | quote }}
{{- end }}
