{{- /*
Returns the CRD of one of Metacontroller's kinds. The CRD has no schema, because only this chart writes such objects.
Deleting it would remove every controller of that kind, so neither Helm, Argo CD nor Flux may do that.
*/}}
{{- define "noderotation.metacontrollerCRD" }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ lower .kind }}s.metacontroller.k8s.io
  labels:
    app.kubernetes.io/name: metacontroller
    app.kubernetes.io/part-of: noderotation
  annotations:
    # The API server requires this annotation for every group under k8s.io.
    api-approved.kubernetes.io: unapproved, the group belongs to Metacontroller
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: metacontroller.k8s.io
  scope: {{ .scope }}
  names: {kind: {{ .kind }}, plural: {{ lower .kind }}s}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
{{- end }}

{{- if (include "noderotation.metacontroller" . | fromYaml).own }}
  {{- range $kind, $scope := dict "CompositeController" "Cluster" "DecoratorController" "Cluster" "ControllerRevision" "Namespaced" }}
    {{- $crd := include "noderotation.metacontrollerCRD" (dict "kind" $kind "scope" $scope) | fromYaml }}
    {{- if include "noderotation.isConnected" $ }}
      {{- /* A hook is not part of the release, so no upgrade, rollback or uninstall changes the CRD. */}}
      {{- $_ := set $crd.metadata.annotations "helm.sh/hook" "pre-install,pre-upgrade" }}
    {{- end }}
    {{- if not (lookup $crd.apiVersion $crd.kind "" $crd.metadata.name) }}
      {{- include "noderotation.document" (dict "root" $ "object" $crd) }}
    {{- end }}
  {{- end }}
{{- end }}
