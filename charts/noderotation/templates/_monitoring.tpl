{{/*
Returns how the alerts are installed, as YAML:
  served:     whether the cluster has the Prometheus operator's kinds
  enabled:    whether the chart renders the alerts
  namespace:  the namespace of the Prometheus Pods
  prometheus: the name of the Prometheus that selects the alerts, if the chart has found one
  account:    its ServiceAccount
  pages:      whether it has an Alertmanager
  places:     the namespace and the labels that it selects, for ServiceMonitor and for PrometheusRule
*/}}
{{- define "noderotation.monitoring" }}
  {{- if not (hasKey . "foundMonitoring") }}
    {{- $_ := set . "foundMonitoring" (include "noderotation.findMonitoring" .) }}
  {{- end }}
  {{- .foundMonitoring }}
{{- end }}

{{- define "noderotation.findMonitoring" }}
  {{- $values := .Values.monitoring }}
  {{- $api := "monitoring.coreos.com/v1" }}
  {{- $versions := .Capabilities.APIVersions }}
  {{- $hasRules := $versions.Has (print $api "/PrometheusRule") }}
  {{- $hasMonitors := $versions.Has (print $api "/ServiceMonitor") }}
  {{- /* Some collectors install only a part of the kinds. `helm template --api-versions` may name no kind at all. */}}
  {{- $knowsKinds := or $hasRules $hasMonitors (include "noderotation.isConnected" .) }}
  {{- $served := empty $knowsKinds | ternary ($versions.Has $api) (and $hasRules $hasMonitors) }}
  {{- $enabled := kindIs "bool" $values.enabled | ternary $values.enabled $served }}
  {{- $wanted := $values.prometheus.namespace | default "" }}
  {{- $answer := dict "served" $served "enabled" $enabled "namespace" ($wanted | default "monitoring") }}
  {{- if and $enabled ($versions.Has (print $api "/Prometheus")) }}
    {{- range $prometheus := (lookup $api "Prometheus" $wanted "").items }}
      {{- $places := dict }}
      {{- range $kind, $field := dict "ServiceMonitor" "serviceMonitor" "PrometheusRule" "rule" }}
        {{- with include "noderotation.placeFor" (dict "root" $ "prometheus" $prometheus "field" $field) }}
          {{- $_ := set $places $kind (fromYaml .) }}
        {{- end }}
      {{- end }}
      {{- /* The chart serves one Prometheus, so that nobody is paged twice. It prefers one with an Alertmanager. */}}
      {{- $pages := not (empty (or (.spec.alerting).alertmanagers .spec.additionalAlertManagerConfigs)) }}
      {{- if and (eq (len $places) 2) (or (not $answer.prometheus) (and $pages (not $answer.pages))) }}
        {{- $_ := set $answer "prometheus" .metadata.name }}
        {{- $_ = set $answer "namespace" .metadata.namespace }}
        {{- $_ = set $answer "account" (.spec.serviceAccountName | default "default") }}
        {{- $_ = set $answer "pages" $pages }}
        {{- $_ = set $answer "places" $places }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- toYaml $answer }}
{{- end }}

{{/*
Returns the namespace and the labels with which .prometheus selects an object, or nothing if there are none. .field
begins the names of its two selectors. Without the selector for objects, a Prometheus selects nothing. Without the
one for namespaces, it looks only in its own.
*/}}
{{- define "noderotation.placeFor" }}
  {{- $spec := .prometheus.spec }}
  {{- $selector := get $spec (print .field "Selector") }}
  {{- if kindIs "map" $selector }}
    {{- $labels := deepCopy ($selector.matchLabels | default dict) }}
    {{- range $selector.matchExpressions }}
      {{- if and (has .operator (list "In" "Exists")) (not (hasKey $labels .key)) }}
        {{- $_ := set $labels .key (.values | default (list "true") | first) }}
      {{- end }}
    {{- end }}
    {{- $labels = mergeOverwrite $labels (.root.Values.monitoring.labels | default dict) }}
    {{- $shipped := include "noderotation.file" (dict "files" .root.Files "path" "manifests/overlays/monitoring/servicemonitor.yaml") | fromYaml }}
    {{- $all := merge (dict "app.kubernetes.io/managed-by" "Helm") $labels $shipped.metadata.labels (.root.Values.commonLabels | default dict) }}

    {{- $own := .prometheus.metadata.namespace }}
    {{- $namespaces := get $spec (print .field "NamespaceSelector") }}
    {{- $place := "" }}
    {{- if not (kindIs "map" $namespaces) }}
      {{- $place = $own }}
    {{- else }}
      {{- /* The later name wins. Before the first installation, node-rotation-system does not exist. */}}
      {{- range $name := list $own "node-rotation-system" }}
        {{- $has := dig "metadata" "labels" (dict "kubernetes.io/metadata.name" $name) (lookup "v1" "Namespace" "" $name) }}
        {{- if include "noderotation.matches" (dict "selector" $namespaces "labels" $has) }}
          {{- $place = $name }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- /* With ignoreNamespaceSelectors, a ServiceMonitor finds only the Services of its own namespace. */}}
    {{- $isConfined := and (eq .field "serviceMonitor") $spec.ignoreNamespaceSelectors (ne $place "node-rotation-system") }}
    {{- if and $place (not $isConfined) (include "noderotation.matches" (dict "selector" $selector "labels" $all)) }}
      {{- toYaml (dict "namespace" $place "labels" $labels) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Returns a text that is not empty if the label selector .selector matches .labels. */}}
{{- define "noderotation.matches" }}
  {{- $terms := .selector.matchExpressions | default list }}
  {{- range $key, $text := .selector.matchLabels }}
    {{- $terms = append $terms (dict "key" $key "operator" "In" "values" (list $text)) }}
  {{- end }}
  {{- $matches := true }}
  {{- range $terms }}
    {{- $isThere := and (hasKey $.labels .key) (or (empty .values) (has (get $.labels .key) .values)) }}
    {{- $matches = and $matches (eq $isThere (has .operator (list "In" "Exists"))) }}
  {{- end }}
  {{- if $matches }}yes{{ end }}
{{- end }}

{{/* Returns the objects that let a Prometheus discover the servers. kube-prometheus allows that only in a few namespaces. */}}
{{- define "noderotation.discoveryObjects" }}
{{- $labels := dict "app.kubernetes.io/name" "noderotation" "app.kubernetes.io/component" "monitoring" "app.kubernetes.io/part-of" "noderotation" }}
{{- $metadata := dict "name" "noderotation-prometheus" "namespace" "node-rotation-system" "labels" $labels }}
objects:
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: {{ toJson $metadata }}
    rules:
      - {apiGroups: [""], resources: [services, endpoints, pods], verbs: [get, list, watch]}
      - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: {{ toJson $metadata }}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: noderotation-prometheus}
    subjects:
      - {kind: ServiceAccount, name: {{ quote .account }}, namespace: {{ quote .namespace }}}
{{- end }}
