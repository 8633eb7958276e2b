{{- range $name, $spec := .Values.policies }}
  {{- $metadata := dict "name" $name "labels" (dict "app.kubernetes.io/part-of" "noderotation") }}
  {{- $policy := dict "apiVersion" "noderotation.io/v1alpha1" "kind" "RotationPolicy" "metadata" $metadata "spec" $spec }}
  {{- include "noderotation.document" (dict "root" $ "object" $policy) }}
{{- end }}
