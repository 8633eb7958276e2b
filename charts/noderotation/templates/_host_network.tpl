{{/* Moves the Pods of .object, which is the eviction webhook's Deployment, to the network of their nodes. .ports
contains the ports to use there. The Service and the probes refer to the ports by name. */}}
{{- define "noderotation.hostNetwork" }}
  {{- $pod := .object.spec.template.spec }}
  {{- $_ := set $pod "hostNetwork" true }}
  {{- $_ = set $pod "dnsPolicy" "ClusterFirstWithHostNet" }}
  {{- range (first $pod.containers).ports }}
    {{- $port := eq .name "webhook" | ternary $.ports.webhook $.ports.metrics }}
    {{- $_ = set . "containerPort" $port }}
    {{- /* With hostPort, the scheduler avoids nodes on which another Pod has declared the same port. */}}
    {{- $_ = set . "hostPort" $port }}
  {{- end }}
  {{- /* A new Pod cannot start on a node while an old Pod uses the ports, so an old Pod must stop first. */}}
  {{- $_ = set .object.spec.strategy "rollingUpdate" (dict "maxSurge" 0 "maxUnavailable" 1) }}
{{- end }}
