{{/* The protocol of the clients' listeners. */}}
{{- define "weir.protocol" -}}
{{ if (.Values.auth).adminSecretName }}SASL_SSL{{ else if (.Values.tls).secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end -}}

{{/* The name of pod {n} inside Kubernetes. */}}
{{- define "weir.host" -}}
{{- if .Values.stableAddresses -}}
{{ include "weir.name" . }}-node-{n}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- else -}}
{{ include "weir.name" . }}-{n}.{{ include "weir.domain" . }}
{{- end -}}
{{- end -}}

{{- define "weir.voters" -}}
{{- range $i := until (int .Values.controllers) -}}
{{ if $i }},{{ end }}{{ $i }}@{{ include "weir.host" $ | replace "{n}" (toString $i) }}:9093
{{- end -}}
{{- end -}}

{{- define "weir.adminName" -}}
{{ (.Values.auth).adminName | default "admin" }}
{{- end -}}

{{- define "weir.firstNodePort" -}}
{{ (.Values.external).firstNodePort | default 30090 | int }}
{{- end -}}

{{/* A setting's value. toJson keeps large numbers out of exponent notation. */}}
{{- define "weir.text" -}}
{{ kindIs "string" . | ternary . (kindIs "slice" . | ternary (join "," .) (toJson .)) }}
{{- end -}}

{{- define "weir.truststore" -}}
ssl.truststore.type: PEM
ssl.truststore.location: /run/weir/tls/ca.crt
{{- end -}}

{{- define "weir.keystore" -}}
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
ssl.keystore.type: PEM
ssl.keystore.key: ${dir:/run/weir/tls:tls.key}
ssl.keystore.certificate.chain: ${dir:/run/weir/tls:tls.crt}
{{- end -}}

{{/* The settings that `config` may replace, as YAML. The node fills in ${pod:…}; see internal/ops/container/pod.go. */}}
{{- define "weir.defaultSettings" -}}
{{- include "weir.listeners" . }}
log.dirs: /var/lib/kafka/data/log
config.providers: env
config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
{{- if .Values.stableAddresses }}
weir.address.change.wait.ms: 0
{{- end }}
{{- if (.Values.tls).secretName }}
config.providers.dir.param.allowed.paths: /run/weir/tls
{{- /* Without logins, the node would choose BROKER, which admits only the nodes' certificates. */}}
{{- if and (.Values.schemaRegistry).enabled (not (.Values.auth).adminSecretName) (not (get (.Values.config | default dict) "authorizer.class.name")) }}
weir.registry.security.listener.name: CLIENT
{{- end }}
{{- end }}
{{- end -}}

{{- define "weir.listeners" -}}
{{- $host := include "weir.host" . }}
{{- $listeners := list "PLAINTEXT://:9092" }}
{{- if (.Values.tls).secretName }}
  {{- $listeners = list "CLIENT://:9092" "BROKER://:9094" }}
{{- end }}
{{- $advertised := join "," $listeners | replace "://" (print "://" $host) }}
{{- with (.Values.external).type }}
  {{- $port := eq . "NodePort" | ternary (printf "${pod:port:%s}" (include "weir.firstNodePort" $)) "9095" }}
  {{- $listeners = append $listeners "EXTERNAL://:9095" }}
  {{- $advertised = printf "%s,EXTERNAL://%s:%s" $advertised ($.Values.external.host | default "${pod:host}") $port }}
{{- end }}
listeners: {{ join "," $listeners }}
advertised.listeners: {{ replace "{n}" "${pod:number}" $advertised }}
{{- end -}}

{{/* The settings that other values stand for, as YAML. Replacing one would leave such a value without effect. */}}
{{- define "weir.featureSettings" -}}
{{- $protocol := include "weir.protocol" . }}
{{- $external := (.Values.external).type }}
{{- if or (.Values.tls).secretName $external .Values.stableAddresses }}
{{ include "weir.listeners" . }}
{{- end }}
{{- if (.Values.tls).secretName }}
listener.security.protocol.map: CLIENT:{{ $protocol }},EXTERNAL:{{ $protocol }},BROKER:SSL,CONTROLLER:SSL
inter.broker.listener.name: BROKER
listener.name.broker.ssl.client.auth: required
listener.name.controller.ssl.client.auth: required
{{ include "weir.truststore" . }}
{{ include "weir.keystore" . }}
{{- else if $external }}
listener.security.protocol.map: PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
{{- end }}
{{- if (.Values.auth).adminSecretName }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
listener.name.client.scram-sha-512.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
{{- if $external }}
listener.name.external.scram-sha-512.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
{{- end }}
{{- end }}
{{- if (.Values.schemaRegistry).enabled }}
weir.registry.listener: "[::]:8081"
{{- end }}
{{- if .Values.rackFromZone }}
broker.rack: ${pod:zone}
{{- end }}
{{- end -}}

{{/* The entries that the chart adds to lists in `config`, as YAML. */}}
{{- define "weir.addedSettings" -}}
{{- if (.Values.tls).secretName }}
config.providers: dir
{{- end }}
{{- if (.Values.auth).adminSecretName }}
sasl.enabled.mechanisms: SCRAM-SHA-512
super.users: {{ printf "User:%s;User:%s" (include "weir.adminName" .) (.Values.auth.nodeSubject | default "CN=weir") | quote }}
{{- end }}
{{- end -}}

{{- define "weir.identitySettings" -}}
node.id: ${pod:number}
process.roles: broker${pod:controller:,controller}
controller.quorum.voters: {{ include "weir.voters" . }}
controller.listener.names: CONTROLLER
weir.metrics.listener: "[::]:9404"
{{- end -}}

{{/* The server.properties of all pods. */}}
{{- define "weir.properties" -}}
{{- $settings := include "weir.defaultSettings" . | fromYaml }}
{{- range list .Values.config (include "weir.featureSettings" . | fromYaml) (include "weir.identitySettings" . | fromYaml) }}
  {{- range $key, $value := . }}
    {{- $_ := set $settings $key (include "weir.text" $value) }}
  {{- end }}
{{- end }}
{{- range $key, $added := include "weir.addedSettings" . | fromYaml }}
  {{- $separator := eq $key "super.users" | ternary ";" "," }}
  {{- $_ := append (get $settings $key | splitList $separator) $added | compact | uniq | join $separator | set $settings $key }}
{{- end }}
{{- $_ := print $settings.listeners "${pod:controller:,CONTROLLER://:9093}" | set $settings "listeners" }}
{{- range $key, $value := $settings }}
{{ $key }}={{ include "weir.text" $value | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end -}}
