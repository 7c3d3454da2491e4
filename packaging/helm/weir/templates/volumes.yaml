{{- include "weir.sortValues" . -}}
# This outlives the release, as the volumes do, so that a reinstallation is checked against it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weir.name" . }}-volumes
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data: {{- include "weir.fixed" . | nindent 2 }}
