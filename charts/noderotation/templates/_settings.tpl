{{/* Returns a text that is not empty if Helm can read the cluster. Argo CD and `helm template` cannot. */}}
{{- define "noderotation.isConnected" }}
  {{- if lookup "v1" "Namespace" "" "default" }}yes{{ end }}
{{- end }}

{{/*
Replaces the values for the permissions and the graceful drain by what the chart installs. Each template that reads
them includes this one first. `.overridden` then lists the values whose `false` has no effect.
*/}}
{{- define "noderotation.settle" }}
  {{- if not (hasKey . "overridden") }}
    {{- $values := .Values }}
    {{- $drain := $values.drain }}
    {{- $overridden := list }}

    {{- /* A policy that names a feature gets the feature's permission. */}}
    {{- $named := dict }}
    {{- range $values.policies }}
      {{- if eq (toString .strategy) "MoveFirst" }}{{ $_ := set $named "moveFirst" true }}{{ end }}
      {{- if eq (toString .manageBudgets) "true" }}{{ $_ := set $named "manageBudgets" true }}{{ end }}
      {{- if eq (toString (.safety).detachPods) "true" }}{{ $_ := set $named "detachPods" true }}{{ end }}
    {{- end }}
    {{- /*
    A release of version 0.8.0 can have stored `recommended: true` beside that version's defaults, which were false:
    by `helm upgrade --reuse-values`, or in a copy of values.yaml. It must not lose its protections.
    */}}
    {{- range $part := list "moveFirst" "manageBudgets" "detachPods" }}
      {{- $enabled := dig "enabled" true (get $values $part | default dict) }}
      {{- if and (not $enabled) (or $values.recommended (hasKey $named $part)) }}
        {{- $enabled = true }}
        {{- $overridden = append $overridden (print $part ".enabled") }}
      {{- end }}
      {{- $_ := set $values $part (dict "enabled" $enabled) }}
    {{- end }}
    {{- range $switch := list "enabled" "protectLastReplica" }}
      {{- if and $values.recommended (not (get $drain $switch)) }}
        {{- $_ := set $drain $switch true }}
        {{- $overridden = append $overridden (print "drain." $switch) }}
      {{- end }}
    {{- end }}
    {{- $_ := set . "overridden" $overridden }}

    {{- $source := $drain.certificate | default "auto" }}
    {{- if or (eq $source "auto") (and $values.recommended (eq $source "cert-manager")) }}
      {{- /* Without access to the cluster, a generated certificate would change with every rendering. */}}
      {{- $source = "cert-manager" }}
      {{- if include "noderotation.isConnected" . }}
        {{- /* A generated certificate stays if cert-manager is installed later. */}}
        {{- $secret := lookup "v1" "Secret" "node-rotation-system" "noderotation-eviction-tls" }}
        {{- $isGenerated := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $secret) .Release.Name }}
        {{- if or $isGenerated (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) }}
          {{- $source = "generated" }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- $_ = set $drain "certificate" $source }}
  {{- end }}
{{- end }}
