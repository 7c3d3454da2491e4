{{- if or (lt (int .Values.controllers) 1) (gt (int .Values.controllers) (int .Values.replicas)) }}
  {{- fail "controllers must be at least 1 and at most replicas" }}
{{- end }}
{{- $fixed := dict "clusterId" (include "weir.clusterId" .) "controllers" (toString .Values.controllers) }}
{{- /* New, empty voters could form a majority and start an empty cluster. */}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace (include "weir.name" .) }}
  {{- $installed := .data }}
  {{- range $key, $value := $fixed }}
    {{- if ne $value (get $installed $key) }}
      {{- fail (printf "%s cannot change from %s to %s after the installation" $key (get $installed $key) $value) }}
    {{- end }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.labels" . | nindent 4 }}
data:
  {{- toYaml $fixed | nindent 2 }}
  {{- range $i := until (int .Values.replicas) }}
  {{ include "weir.name" $ }}-{{ $i }}.properties: |
    {{- include "weir.properties" (dict "root" $ "index" $i) | trim | nindent 4 }}
  {{- end }}
