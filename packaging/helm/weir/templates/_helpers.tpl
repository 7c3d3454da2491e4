{{/* With --reuse-values, the defaults of newer values are absent. Hence (.Values.a).b and `default` in all templates. */}}

{{/* Short enough for the labels that Kubernetes derives from a StatefulSet's name. */}}
{{- define "weir.name" -}}
{{- contains "weir" .Release.Name | ternary .Release.Name (printf "%s-weir" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "weir.domain" -}}
{{ include "weir.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "weir.isSubchart" -}}
{{ if contains "/charts/" .Template.BasePath }}true{{ end }}
{{- end -}}

{{- define "weir.runsJobs" -}}
{{ if dig "enabled" true (.Values.hooks | default dict) }}true{{ end }}
{{- end -}}

{{/* The user that the chart creates for the PodMonitor, if it needs one. */}}
{{- define "weir.metricsUser" -}}
{{ if and (.Values.podMonitor).enabled (.Values.auth).adminSecretName (.Values.podMonitor).secretName }}weir-metrics{{ end }}
{{- end -}}

{{/* The selector of the nodes' pods. */}}
{{- define "weir.labels" -}}
app.kubernetes.io/name: weir
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Not random, so that it survives upgrades, `helm template` and a reinstallation on the same volumes. */}}
{{- define "weir.clusterId" -}}
{{- .Values.clusterId | default (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA") -}}
{{- end -}}

{{- define "weir.objectLabels" -}}
{{ merge (include "weir.labels" . | fromYaml) (.Values.commonLabels | default dict) | toYaml }}
{{- end -}}

{{- define "weir.podLabels" -}}
{{ merge (include "weir.labels" . | fromYaml) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml }}
{{- end -}}

{{/* The labels of a pod that is no node, given the context and the pod's job. The nodes' selector must not match them. */}}
{{- define "weir.helperLabels" -}}
{{ set (include "weir.podLabels" (first .) | fromYaml) "app.kubernetes.io/name" (printf "weir-%s" (last .)) | toYaml }}
{{- end -}}

{{- define "weir.serviceAccount" -}}
{{ .Values.serviceAccountName | default ((.Values.serviceAccount).create | default false | ternary (include "weir.name" .) "") }}
{{- end -}}

{{/* What all pods of the chart share. */}}
{{- define "weir.podSpec" -}}
# A service named kafka would add KAFKA_* variables.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "weir.container" -}}
image: {{ .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The certificate, and the ConfigMap's client settings as profiles of the tools. */}}
{{- define "weir.tlsMounts" -}}
- {name: weir-tls, mountPath: /run/weir/tls, readOnly: true}
- {name: config, mountPath: /run/weir/profiles, readOnly: true}
{{- end -}}
