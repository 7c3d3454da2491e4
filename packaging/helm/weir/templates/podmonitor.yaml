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
      {{- with include "weir.metricsUser" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "weir.domain" $ }}
        ca:
          secret: {name: {{ quote $.Values.tls.secretName }}, key: ca.crt}
      basicAuth:
        username: {name: {{ include "weir.name" $ }}-metrics-user, key: username}
        password: {name: {{ quote $.Values.podMonitor.secretName }}, key: password}
---
# A PodMonitor takes even the user's name only from a secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "weir.name" $ }}-metrics-user
  labels: {{- include "weir.objectLabels" $ | nindent 4 }}
data:
  username: {{ b64enc . }}
      {{- end }}
{{- end }}
