{{/* Short enough for the labels that Kubernetes derives from a StatefulSet's name. */}}
{{- define "weir.name" -}}
{{- contains "weir" .Release.Name | ternary .Release.Name (printf "%s-weir" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "weir.domain" -}}
{{ include "weir.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "weir.labels" -}}
app.kubernetes.io/name: weir
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Not random, so that it survives upgrades, `helm template` and a reinstallation on the same volumes. */}}
{{- define "weir.clusterId" -}}
{{- .Values.clusterId | default (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA") -}}
{{- end -}}

{{- define "weir.voters" -}}
{{- range $i := until (int .Values.controllers) -}}
{{ if $i }},{{ end }}{{ $i }}@{{ include "weir.name" $ }}-{{ $i }}.{{ include "weir.domain" $ }}:9093
{{- end -}}
{{- end -}}

{{/* The server.properties of the pod .index; .root is the chart's context. */}}
{{- define "weir.properties" -}}
{{- $values := .root.Values -}}
{{- $controller := lt .index (int $values.controllers) -}}
{{- $factor := min 3 $values.replicas -}}
{{- $minISR := ternary 2 1 (eq $factor 3) -}}
{{- $settings := dict
  "node.id" .index
  "process.roles" (ternary "broker,controller" "broker" $controller)
  "controller.quorum.voters" (include "weir.voters" .root)
  "controller.listener.names" "CONTROLLER"
  "listeners" "PLAINTEXT://:9092"
  "advertised.listeners" (printf "PLAINTEXT://%s-%d.%s:9092" (include "weir.name" .root) .index (include "weir.domain" .root))
  "log.dirs" "/var/lib/kafka/data/log"
  "weir.metrics.listener" "[::]:9404"
  "config.providers" "env"
  "config.providers.env.class" "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
  "default.replication.factor" $factor
  "offsets.topic.replication.factor" $factor
  "transaction.state.log.replication.factor" $factor
  "min.insync.replicas" $minISR
  "transaction.state.log.min.isr" $minISR
-}}
{{- range $key, $value := $values.config -}}
  {{- if has $key (list "node.id" "broker.id" "process.roles" "controller.quorum.voters" "controller.listener.names" "weir.metrics.listener") -}}
    {{- fail (printf "config: the chart sets %s itself" $key) -}}
  {{- else if or (kindIs "map" $value) (kindIs "invalid" $value) -}}
    {{- fail (printf "config: %s needs a value; with --set, escape the dots in a key: config.num\\.partitions=3" $key) -}}
  {{- end -}}
  {{- $_ := set $settings $key $value -}}
{{- end -}}
{{- if $controller -}}
  {{- $_ := set $settings "listeners" (printf "%s,CONTROLLER://:9093" $settings.listeners) -}}
{{- end -}}
{{- range $key, $value := $settings -}}
  {{- /* toJson keeps large numbers out of exponent notation. */ -}}
  {{- $text := kindIs "string" $value | ternary $value (kindIs "slice" $value | ternary (join "," $value) (toJson $value)) -}}
{{ $key }}={{ $text | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{ end -}}
{{- end -}}
