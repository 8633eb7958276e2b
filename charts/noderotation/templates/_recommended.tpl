{{/* Sets the values that the value `recommended` stands for. Each template that reads them includes this one first. */}}
{{- define "noderotation.applyRecommended" }}
  {{- if .Values.recommended }}
    {{- $drain := .Values.drain }}
    {{- $_ := set .Values "moveFirst" (dict "enabled" true) }}
    {{- $_ = set .Values "manageBudgets" (dict "enabled" true) }}
    {{- $_ = set .Values "detachPods" (dict "enabled" true) }}
    {{- $_ = set $drain "enabled" true }}
    {{- $_ = set $drain "protectLastReplica" true }}
    {{- /* Without access to the cluster, a generated certificate would change with every rendering. */}}
    {{- if and (eq ($drain.certificate | default "cert-manager") "cert-manager") (lookup "v1" "Namespace" "" "default") }}
      {{- /* A generated certificate stays if cert-manager is installed later. */}}
      {{- $secret := lookup "v1" "Secret" "node-rotation-system" "noderotation-eviction-tls" }}
      {{- $isGenerated := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $secret) .Release.Name }}
      {{- if or $isGenerated (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) }}
        {{- $_ = set $drain "certificate" "generated" }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
