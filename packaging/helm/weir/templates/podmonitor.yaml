{{- include "weir.sortValues" . -}}
{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- mergeOverwrite (include "weir.objectLabels" . | fromYaml) (.Values.podMonitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "weir.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
