{{- include "weir.sortValues" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
data:
  {{- include "weir.fixed" . | nindent 2 }}
  {{- if include "weir.guardsVolumes" . }}
  guardVolumes: "true"
  {{- end }}
  {{- if .Values.maintenance }}
  podLimit: "0"
  {{- else if or .Values.stableAddresses (.Values.external).type }}
  # A pod that kubectl scale adds has no Service, so its node must wait.
  podLimit: {{ int .Values.replicas | quote }}
  {{- end }}
  {{- if (.Values.tls).secretName }}
  node.properties: |
    bootstrap.servers: {{ include "weir.domain" . }}:9094
    security.protocol: SSL
    config.providers: dir
    {{- include "weir.truststore" . | nindent 4 }}
    {{- include "weir.keystore" . | nindent 4 }}
  client.properties: |
    security.protocol: {{ include "weir.protocol" . }}
    {{- include "weir.truststore" . | nindent 4 }}
  {{- end }}
