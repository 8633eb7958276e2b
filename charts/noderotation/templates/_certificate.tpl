{{/* Returns the Secret with the generated certificate. An upgrade keeps the existing certificate. The CA's key is not
stored, so the CA can sign nothing else. */}}
{{- define "noderotation.certificateSecret" }}
  {{- $data := (lookup "v1" "Secret" "node-rotation-system" "noderotation-eviction-tls").data }}
  {{- if not $data }}
    {{- $ca := genCA "noderotation-eviction-ca" 3650 }}
    {{- $pair := genSignedCert "noderotation-eviction" nil (list "noderotation-eviction.node-rotation-system.svc") 3650 $ca }}
    {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
  {{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: noderotation-eviction-tls
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: noderotation
    app.kubernetes.io/component: eviction
    app.kubernetes.io/part-of: noderotation
type: kubernetes.io/tls
data: {{ toJson $data }}
{{- end }}
