{{- include "weir.sortValues" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "weir.labels" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    {{- if (.Values.tls).secretName }}
    - {name: broker, port: 9094}
    {{- end }}
    - {name: metrics, port: 9404}
{{- if (.Values.schemaRegistry).enabled }}
---
# HTTP clients try one address, so this Service leads only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.name" . }}-registry
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  selector: {{- include "weir.labels" . | nindent 4 }}
  ports:
    - {name: registry, port: 8081, targetPort: registry}
{{- end }}
