{{/*
Returns which Metacontroller calls the hooks, as YAML. `own` is true if it runs in the hook server's Pods, and
otherwise `namespace` is where it runs. If the chart was asked to install Metacontroller but has found one, `existing` names that workload.
*/}}
{{- define "noderotation.metacontroller" }}
  {{- /* The search lists every workload. All templates share the root context, so they get one answer. */}}
  {{- if not (hasKey . "foundMetacontroller") }}
    {{- $_ := set . "foundMetacontroller" (include "noderotation.findMetacontroller" .) }}
  {{- end }}
  {{- .foundMetacontroller }}
{{- end }}

{{- define "noderotation.findMetacontroller" }}
  {{- $values := .Values.metacontroller }}
  {{- $answer := dict "own" (not (empty $values.install)) "namespace" $values.namespace }}
  {{- $isAuto := eq (toString $values.install) "auto" }}
  {{- if and $isAuto (not (include "noderotation.isConnected" .)) (.Capabilities.APIVersions.Has "metacontroller.k8s.io/v1alpha1") }}
    {{- /* Argo CD passes only the served APIs. Guessing would overwrite the user's Metacontroller, or prune ours. */}}
    {{- fail "The cluster has Metacontroller's CRDs, and the chart cannot see who runs Metacontroller. Set metacontroller.install=false if you run it yourself, and metacontroller.install=true if this release does." }}
  {{- else if $values.install }}
    {{- $runsOwn := false }}
    {{- $other := dict }}
    {{- range $kind := list "Deployment" "StatefulSet" }}
      {{- range (lookup "apps/v1" $kind "" "").items }}
        {{- if include "noderotation.isMetacontroller" . }}
          {{- if eq (dig "labels" "app.kubernetes.io/part-of" "" .metadata) "noderotation" }}
            {{- $runsOwn = true }}
          {{- else }}
            {{- $name := printf "%s %s/%s" $kind .metadata.namespace .metadata.name }}
            {{- $other = dict "own" false "namespace" .metadata.namespace "existing" $name }}
          {{- end }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- /* A workload that appears later must not make an upgrade remove a working Metacontroller. */}}
    {{- if and $other (not $runsOwn) }}
      {{- $answer = $other }}
    {{- else if not $runsOwn }}
      {{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "decoratorcontrollers.metacontroller.k8s.io" }}
      {{- if and $crd (ne (dig "metadata" "labels" "app.kubernetes.io/part-of" "" $crd) "noderotation") }}
        {{- /* A release that has worked with an unrecognized Metacontroller continues to use it. */}}
        {{- $controller := lookup "metacontroller.k8s.io/v1alpha1" "DecoratorController" "" "node-rotation" }}
        {{- $annotations := dig "metadata" "annotations" dict $controller }}
        {{- if and $isAuto (eq (get $annotations "meta.helm.sh/release-name") .Release.Name) (not (hasKey $annotations "helm.sh/hook")) }}
          {{- $_ := set $answer "own" false }}
        {{- else }}
          {{- fail "The cluster has Metacontroller's CRDs, but the chart found no Deployment or StatefulSet that runs Metacontroller. If one runs, set metacontroller.install=false. If none runs, confirm that with: kubectl label crd decoratorcontrollers.metacontroller.k8s.io app.kubernetes.io/part-of=noderotation --overwrite" }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- toYaml $answer }}
{{- end }}

{{/* Returns a text that is not empty if a Deployment or StatefulSet runs Metacontroller's image or program. */}}
{{- define "noderotation.isMetacontroller" }}
  {{- range .spec.template.spec.containers }}
    {{- $program := .command | default (list "") | first | base }}
    {{- if or (regexMatch "(^|/)metacontroller([:@][^/]*)?$" .image) (eq $program "metacontroller") }}yes{{ end }}
  {{- end }}
{{- end }}

{{/*
Helm refuses a release that has both a CRD and an object of that kind. The directory crds/ is no solution, because
Helm 4 would apply it over the CRDs of an existing Metacontroller. So if the chart runs Metacontroller, the
DecoratorControllers and CompositeControllers are Helm hooks. This template returns the hooks for one of them.
*/}}
{{- define "noderotation.controllerHooks" }}
  {{- $created := deepCopy .object }}
  {{- $annotations := dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" }}
  {{- /* These entries let Helm adopt the object if metacontroller.install becomes false. */}}
  {{- $_ := set $annotations "meta.helm.sh/release-name" .root.Release.Name }}
  {{- $_ = set $annotations "meta.helm.sh/release-namespace" .root.Release.Namespace }}
  {{- $_ = merge $created.metadata (dict "annotations" $annotations "labels" (dict "app.kubernetes.io/managed-by" "Helm")) }}
  {{- include "noderotation.document" (dict "root" .root "object" $created) }}
  {{- include "noderotation.deletionHook" (dict "root" .root "object" .object "events" "pre-delete") }}
{{- end }}

{{/* Returns a hook that deletes .object at .events. Helm does not otherwise delete an object that a hook has created. */}}
{{- define "noderotation.deletionHook" }}
  {{- $annotations := dict "helm.sh/hook" .events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- /*
  A post-renderer, such as Flux's, refuses two objects with the same kind, namespace and name. Helm ignores the
  namespace of a cluster-scoped object, so that one only tells this hook from the hook that creates the object.
  */}}
  {{- $_ := merge .object.metadata (dict "annotations" $annotations "namespace" "node-rotation-system") }}
  {{- include "noderotation.document" . }}
{{- end }}
