{{- if (include "noderotation.metacontroller" . | fromYaml).own }}
  {{- $found := dict "objects" list }}
  {{- include "noderotation.read" (dict "files" .Files "found" $found "path" "manifests/overlays/own-metacontroller/crds") }}
  {{- range $found.objects }}
    {{- $_ := set .metadata.annotations "helm.sh/resource-policy" "keep" }}
    {{- if include "noderotation.isConnected" $ }}
      {{- /* A hook is not part of the release, so no upgrade, rollback or uninstall changes the CRD. */}}
      {{- $_ = set .metadata.annotations "helm.sh/hook" "pre-install,pre-upgrade" }}
    {{- end }}
    {{- if not (lookup .apiVersion .kind "" .metadata.name) }}
      {{- include "noderotation.document" (dict "root" $ "object" .) }}
    {{- end }}
  {{- end }}
{{- end }}
