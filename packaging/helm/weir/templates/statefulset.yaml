{{- include "weir.sortValues" . -}}
{{- include "weir.checkValues" . }}
{{- include "weir.checkSecrets" . }}
{{- include "weir.checkAuthority" . }}
{{- include "weir.checkChange" . }}
{{- include "weir.checkLogins" . }}
{{- /* helm template shows no notes. */}}
{{- include "weir.warnings" . | replace "\n" "\n# " }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "weir.name" . }}
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  serviceName: {{ include "weir.name" . }}
  replicas: {{ int .Values.replicas }}
  # The first pod cannot be ready without a majority of the controllers. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "weir.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "weir.podLabels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "weir.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90
      {{- include "weir.podSpec" . | nindent 6 }}
      {{- range $key := list "affinity" "topologySpreadConstraints" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if and .Values.rackFromZone (not .Values.topologySpreadConstraints) }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "weir.labels" . | nindent 14 }}
      {{- end }}
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "weir.labels" . | nindent 20 }}
      {{- end }}
      containers:
        - name: weir
          {{- include "weir.container" . | nindent 10 }}
          command: [/usr/bin/weir, server, --from-env]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: CLUSTER_ID
              value: {{ include "weir.clusterId" . | quote }}
            - name: WEIR_POD_CONTROLLERS
              value: {{ int .Values.controllers | quote }}
            - name: WEIR_POD_LIMIT_FILE
              value: /etc/weir/podLimit
            - name: WEIR_POD_GUARD_FILE
              value: /etc/weir/guardVolumes
            - name: WEIR_POD_PROPERTIES
              {{- /* Kubernetes would expand $$ and $(NAME). */}}
              value: |
                {{- include "weir.properties" . | replace "$$" "\\u0024$" | replace "$$" "\\u0024$" | replace "$(" "\\u0024(" | trim | nindent 16 }}
            {{- if (.Values.external).type }}
            - name: WEIR_POD_HOST_IP
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
            {{- end }}
            {{- if .Values.rackFromZone }}
            - name: WEIR_POD_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            {{- end }}
            {{- if (.Values.tls).secretName }}
            - {name: WEIR_CONFIG_DIR, value: /run/weir}
            - {name: WEIR_PROFILE, value: node}
            {{- end }}
            {{- if (.Values.auth).adminSecretName }}
            - {name: WEIR_POD_SUPER_USER, value: "true"}
            {{- end }}
            {{- with .Values.goMemLimit }}
            - name: GOMEMLIMIT
              value: {{ include "weir.text" . | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            {{- if (.Values.tls).secretName }}
            - {name: broker, containerPort: 9094}
            {{- end }}
            {{- if (.Values.external).type }}
            - {name: external, containerPort: 9095}
            {{- end }}
            {{- if (.Values.schemaRegistry).enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            - {name: metrics, containerPort: 9404}
          # /livez does not depend on other nodes. It responds once the logs are loaded, which may take an hour here.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Updates and evictions wait until this node's replicas are in sync. Traffic does not depend on it.
          readinessProbe:
            httpGet: {path: /insyncz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /etc/weir, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if (.Values.tls).secretName }}
            {{- include "weir.tlsMounts" . | nindent 12 }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "weir.name" . }}
        - name: tmp
          emptyDir: {}
        {{- with (.Values.tls).secretName }}
        - name: weir-tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
