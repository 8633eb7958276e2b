{{- include "noderotation.settle" . }}
{{- $values := .Values }}
{{- $metacontroller := include "noderotation.metacontroller" . | fromYaml }}
{{- /* Argo CD renders the chart without a cluster. It needs no hooks, because it applies CRDs first. */}}
{{- $controllersAreHooks := and $metacontroller.own (include "noderotation.isConnected" .) }}
{{- $hostPorts := and $values.drain.enabled $values.drain.hostNetwork $values.drain.hostPorts }}
{{- $certificate := $values.drain.certificate }}
{{- $caBundle := $values.drain.caBundle | default "" | b64enc }}
{{- $monitoring := include "noderotation.monitoring" . | fromYaml }}
{{- $found := dict "objects" list }}
{{- if $monitoring.prometheus }}
  {{- $found = include "noderotation.discoveryObjects" $monitoring | fromYaml }}
{{- end }}
{{- $paths := list "manifests" }}
{{- $declined := list }}
{{- $admission := $values.admissionPolicies | default dict }}
{{- if not (dig "enabled" true $admission) }}
  {{- $declined = append $declined "manifests/admission" }}
{{- end }}
{{- if $metacontroller.own }}
  {{- $paths = concat $paths (list "manifests/overlays/metacontroller-rights" "manifests/overlays/own-metacontroller/lease.yaml") }}
  {{- $declined = append $declined "manifests/overlays/metacontroller-rights/shared.yaml" }}
{{- end }}
{{- $token := include "noderotation.tokenSecret" (dict "name" "noderotation-eviction-token" "given" $values.drain.token) | fromYaml }}
{{- if $values.drain.enabled }}
  {{- $_ := set $found "objects" (append $found.objects $token) }}
{{- end }}
{{- range $part, $file := dict "moveFirst" "move-first" "manageBudgets" "manage-budgets" "detachPods" "detach-pods" }}
  {{- if not (get $values $part).enabled }}
    {{- $declined = append $declined (printf "manifests/permissions/%s.yaml" $file) }}
  {{- end }}
{{- end }}
{{- if not $values.drain.enabled }}
  {{- $declined = concat $declined (list "manifests/drain" "manifests/certificate" "manifests/overlays/metacontroller-rights/drain.yaml") }}
{{- else if ne $certificate "cert-manager" }}
  {{- $declined = append $declined "manifests/certificate" }}
  {{- if eq $certificate "generated" }}
    {{- $secret := include "noderotation.certificateSecret" . | fromYaml }}
    {{- $caBundle = get $secret.data "ca.crt" }}
    {{- $_ := set $found "objects" (append $found.objects $secret) }}
  {{- end }}
{{- end }}
{{- if not $values.drain.flowSchema }}
  {{- $declined = append $declined "manifests/drain/flowschema.yaml" }}
{{- end }}
{{- $prometheus := $values.prometheus | default dict }}
{{- if $prometheus.url }}
  {{- $paths = append $paths "manifests/overlays/holds" }}
{{- end }}
{{- $notifications := $values.notifications | default dict }}
{{- if $notifications.enabled }}
  {{- $paths = append $paths "manifests/overlays/notifications" }}
{{- end }}
{{- if $monitoring.enabled }}
  {{- $paths = append $paths "manifests/overlays/monitoring" }}
{{- end }}
{{- range $paths }}
  {{- include "noderotation.read" (dict "files" $.Files "found" $found "path" . "declined" $declined) }}
{{- end }}

{{- range $found.objects }}
  {{- $it := print .kind "/" .metadata.name }}
  {{- $wanted := or (ne .kind "NetworkPolicy") $values.networkPolicy.enabled }}

  {{- if eq .kind "Namespace" }}
    {{- /* Helm cannot manage the release's own namespace, or a namespace that was created outside this release. */}}
    {{- $live := lookup "v1" "Namespace" "" .metadata.name }}
    {{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live }}
    {{- $wanted = and (ne $.Release.Namespace .metadata.name) (or (empty $live) (eq $owner $.Release.Name)) }}
    {{- if $hostPorts }}
      {{- /* No other Pod Security level allows hostNetwork. */}}
      {{- $_ := set .metadata.labels "pod-security.kubernetes.io/enforce" "privileged" }}
    {{- end }}

  {{- else if eq .kind "CustomResourceDefinition" }}
    {{- $wanted = $values.crd.install }}
    {{- $_ := merge .metadata (dict "annotations" (dict "helm.sh/resource-policy" "keep")) }}

  {{- else if eq $it "Deployment/noderotation-hooks" }}
    {{- $env := merge (dict "NODEROTATION_PLACEHOLDER_IMAGE" $values.placeholderImage) ($values.env | default dict) }}
    {{- with $values.placeholderLabels }}
      {{- $_ := set $env "NODEROTATION_PLACEHOLDER_LABELS" (toJson .) }}
    {{- end }}
    {{- with $values.placeholderAnnotations }}
      {{- $_ := set $env "NODEROTATION_PLACEHOLDER_ANNOTATIONS" (toJson .) }}
    {{- end }}
    {{- /* A variable is set only if its value differs from the server's default. */}}
    {{- $history := $values.history | default dict }}
    {{- if not (dig "enabled" true $history) }}
      {{- $_ := set $env "NODEROTATION_HISTORY" "false" }}
    {{- end }}
    {{- if ne (dig "maxAge" "400d" $history) "400d" }}
      {{- $_ := set $env "NODEROTATION_HISTORY_MAX_AGE" $history.maxAge }}
    {{- end }}
    {{- if ne (int (dig "maxRecords" 5000 $history)) 5000 }}
      {{- $_ := set $env "NODEROTATION_HISTORY_MAX_RECORDS" (int $history.maxRecords) }}
    {{- end }}
    {{- with $prometheus.url }}
      {{- $_ := set $env "NODEROTATION_PROMETHEUS_URL" . }}
    {{- end }}
    {{- if $notifications.enabled }}
      {{- $_ := set $env "NODEROTATION_NOTIFY_URLS_FILE" "/var/run/secrets/noderotation-notifications/urls" }}
      {{- $_ = set $env "NODEROTATION_CLUSTER_NAME" $notifications.clusterName }}
    {{- end }}
    {{- if $values.suspend }}
      {{- $_ := set $env "NODEROTATION_SUSPEND" "true" }}
    {{- end }}
    {{- include "noderotation.server" (dict "root" $ "object" . "own" $values "env" $env) }}
    {{- if $metacontroller.own }}
      {{- include "noderotation.addMetacontroller" (dict "root" $ "object" .) }}
    {{- end }}

  {{- else if and (hasSuffix "RoleBinding" .kind) (hasPrefix "noderotation-metacontroller" .metadata.name) }}
    {{- $_ := set . "subjects" (list (dict "kind" "ServiceAccount" "name" "noderotation-hooks" "namespace" "node-rotation-system")) }}

  {{- else if eq $it "ValidatingAdmissionPolicy/noderotation-updates" }}
    {{- $_ := set (first .spec.variables) "expression" (printf "dyn(%s)" ($admission.toleratedPrefixes | default list | toJson)) }}

  {{- else if eq .kind "ValidatingAdmissionPolicyBinding" }}
    {{- $_ := set .spec "validationActions" (list ($admission.action | default "Deny")) }}

  {{- else if eq $it "Deployment/noderotation-eviction" }}
    {{- $env := deepCopy ($values.drain.env | default dict) }}
    {{- if $hostPorts }}
      {{- $_ := set $env "NODEROTATION_BIND" (printf ":%d,:%d" (int $hostPorts.webhook) (int $hostPorts.metrics)) }}
      {{- include "noderotation.hostNetwork" (dict "object" . "ports" $hostPorts) }}
    {{- end }}
    {{- include "noderotation.server" (dict "root" $ "object" . "own" $values.drain "env" $env) }}

  {{- else if eq $it "ConfigMap/noderotation-drain" }}
    {{- $_ := mergeOverwrite .data (pick $values.drain "rolloutTimeout" "enabledAnnotation") }}
    {{- $_ = set .data "protectLastReplica" ($values.drain.protectLastReplica | default false | toString) }}

  {{- else if eq $it "ValidatingWebhookConfiguration/graceful-drain" }}
    {{- $service := (first .webhooks).clientConfig.service }}
    {{- $_ := set $service "path" (print $service.path "/" (b64dec $token.data.token)) }}
    {{- if ne $certificate "cert-manager" }}
      {{- $_ := set (first .webhooks).clientConfig "caBundle" $caBundle }}
    {{- else }}
      {{- $_ := set .metadata.annotations "cert-manager.io/inject-ca-from" "node-rotation-system/noderotation-eviction" }}
    {{- end }}
    {{- $_ := mergeOverwrite .metadata.annotations ($values.drain.webhookAnnotations | default dict) }}
    {{- /* A namespace must meet all requirements, so added requirements cannot include an excluded namespace. */}}
    {{- $selector := (first .webhooks).namespaceSelector }}
    {{- $added := $values.drain.namespaceSelector | default dict }}
    {{- with $added.matchLabels }}
      {{- $_ = set $selector "matchLabels" . }}
    {{- end }}
    {{- with $added.matchExpressions }}
      {{- $_ = set $selector "matchExpressions" (concat $selector.matchExpressions .) }}
    {{- end }}

  {{- else if eq $it "NetworkPolicy/noderotation-eviction" }}
    {{- /* Most network plugins ignore NetworkPolicies for Pods on the host network, but some apply them. */}}
    {{- if $hostPorts }}
      {{- $_ := set (first (first .spec.ingress).ports) "port" $hostPorts.webhook }}
    {{- end }}

  {{- else if eq $it "NetworkPolicy/noderotation-hooks" }}
    {{- $peer := first (first .spec.ingress).from }}
    {{- $_ := set $peer.namespaceSelector.matchLabels "kubernetes.io/metadata.name" $metacontroller.namespace }}
    {{- if $metacontroller.own }}
      {{- $_ = unset .spec "ingress" }}
    {{- end }}

  {{- else if eq $it "NetworkPolicy/noderotation-prometheus" }}
    {{- $port := regexFind ":[0-9]+$" (urlParse $prometheus.url).host | trimPrefix ":" }}
    {{- $port = $port | default (hasPrefix "https:" $prometheus.url | ternary 443 80) }}
    {{- include "noderotation.egressPorts" (dict "object" . "ports" (append ($prometheus.ports | default (list 9090)) $port)) }}

  {{- else if eq $it "NetworkPolicy/noderotation-notifications" }}
    {{- if $notifications.ports }}
      {{- include "noderotation.egressPorts" (dict "object" . "ports" $notifications.ports) }}
    {{- end }}

  {{- else if eq $it "NetworkPolicy/noderotation-metrics" }}
    {{- $peer := first (first .spec.ingress).from }}
    {{- $_ := set $peer.namespaceSelector.matchLabels "kubernetes.io/metadata.name" $monitoring.namespace }}
    {{- $_ = set $peer.podSelector.matchLabels "app.kubernetes.io/name" $values.monitoring.prometheus.name }}
    {{- if $hostPorts }}
      {{- $rule := first .spec.ingress }}
      {{- $_ = set $rule "ports" (append $rule.ports (dict "port" $hostPorts.metrics "protocol" "TCP")) }}
    {{- end }}

  {{- else if has .kind (list "DecoratorController" "CompositeController") }}
    {{- if $metacontroller.own }}
      {{- include "noderotation.callLocally" . }}
    {{- end }}
    {{- if $controllersAreHooks }}
      {{- $wanted = false }}
      {{- include "noderotation.controllerHooks" (dict "root" $ "object" .) }}
    {{- end }}

  {{- else if has .kind (list "ServiceMonitor" "PrometheusRule") }}
    {{- $place := dig "places" .kind dict $monitoring }}
    {{- $_ := mergeOverwrite .metadata.labels ($place.labels | default $values.monitoring.labels | default dict) }}
    {{- if and $place (ne $place.namespace .metadata.namespace) }}
      {{- if eq .kind "ServiceMonitor" }}
        {{- $_ = set .spec "namespaceSelector" (dict "matchNames" (list .metadata.namespace)) }}
      {{- end }}
      {{- $_ = set .metadata "namespace" $place.namespace }}
    {{- end }}
    {{- range .spec.groups }}
      {{- range .rules }}
        {{- if and $values.monitoring.runbookUrl (hasKey . "alert") }}
          {{- $_ := set .annotations "runbook_url" (replace "docs/runbook.md" $values.monitoring.runbookUrl .annotations.runbook_url) }}
        {{- end }}
        {{- if eq (get . "alert") "NodeRotationNodeTooOld" }}
          {{- $_ := set . "expr" (replace "> 31 *" (printf "> %v *" ($values.monitoring.maxNodeAgeDays | default 31)) .expr) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- if $wanted }}
    {{- include "noderotation.document" (dict "root" $ "object" .) }}
  {{- end }}
{{- end }}

{{- if and $controllersAreHooks (not $values.drain.enabled) }}
  {{- /* An earlier revision may have enabled the graceful drain. The hook's own short-lived object watches nothing. */}}
  {{- $controller := include "noderotation.file" (dict "files" .Files "path" "manifests/drain/decoratorcontroller.yaml") | fromYaml }}
  {{- $_ := set $controller "spec" (dict "resources" list "hooks" dict) }}
  {{- include "noderotation.deletionHook" (dict "root" . "object" $controller "events" "pre-upgrade,pre-rollback") }}
{{- end }}
