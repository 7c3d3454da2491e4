{{- include "weir.sortValues" . -}}
{{- if (.Values.backup).to }}
{{- $backup := .Values.backup }}
{{- $tls := (.Values.tls).secretName }}
{{- $labels := include "weir.helperLabels" (list . "backup") }}
{{- $selector := pick (fromYaml $labels) "app.kubernetes.io/name" "app.kubernetes.io/instance" | toYaml }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "weir.name" . }}-backup
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  # A backup admits one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- with $backup.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- if $backup.paused }}
      # As process 1, sleep may ignore SIGTERM.
      terminationGracePeriodSeconds: 1
      {{- end }}
      {{- include "weir.podSpec" . | nindent 6 }}
      containers:
        - name: backup
          {{- include "weir.container" . | nindent 10 }}
          {{- if $backup.paused }}
          command: [sleep, "1000000000"]
          {{- else }}
          command:
            - /usr/bin/weir
            - backup
            - {{ print "--to=" $backup.to | quote }}
            - {{ print "--every=" ($backup.every | default "5m") | quote }}
            - --metrics-listener=:9404
            {{- with $backup.keep }}
            - {{ print "--keep=" . | quote }}
            {{- end }}
            {{- if $backup.secretName }}
            - --store-config=/run/weir/store/store.properties
            {{- end }}
            {{- range $backup.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- end }}
          env:
            {{- if $tls }}
            - {name: WEIR_CONFIG_DIR, value: /run/weir}
            - {name: WEIR_PROFILE, value: node}
            {{- else }}
            - {name: WEIR_BOOTSTRAP_SERVER, value: "{{ include "weir.domain" . }}:9092"}
            {{- end }}
            {{- with $backup.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9404}
          {{- with $backup.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- else }}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          {{- end }}
          volumeMounts:
            {{- if $tls }}
            {{- include "weir.tlsMounts" . | nindent 12 }}
            {{- end }}
            {{- if $backup.secretName }}
            - {name: store, mountPath: /run/weir/store, readOnly: true}
            {{- end }}
            {{- if $backup.claimName }}
            - {name: backup, mountPath: /backup}
            {{- end }}
      volumes:
        {{- with $tls }}
        - name: config
          configMap: {name: {{ include "weir.name" $ }}}
        - name: weir-tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with $backup.secretName }}
        - name: store
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with $backup.claimName }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
{{- if (.Values.podMonitor).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "weir.name" . }}-backup
  labels: {{- mergeOverwrite (include "weir.objectLabels" . | fromYaml) (.Values.podMonitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- end }}
