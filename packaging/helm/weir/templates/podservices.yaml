{{- include "weir.sortValues" . -}}
{{- $name := include "weir.name" . }}
{{- range $i := until (int .Values.replicas) }}
---
# It exists without stableAddresses too, because pods still advertise it while that value is being turned off.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-node-{{ $i }}
  labels: {{- include "weir.objectLabels" $ | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: broker, port: 9094}
{{- with ($.Values.external).type }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ trunc 50 $name }}-external-{{ $i }}
  labels: {{- include "weir.objectLabels" $ | nindent 4 }}
  {{- with $.Values.external.annotations }}
  annotations: {{ toJson . | replace "{n}" (toString $i) }}
  {{- end }}
spec:
  type: {{ . }}
  publishNotReadyAddresses: true
  {{- with $.Values.external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports:
    - name: external
      port: 9095
      {{- if eq . "NodePort" }}
      nodePort: {{ add (include "weir.firstNodePort" $) $i }}
      {{- end }}
{{- end }}
{{- end }}
