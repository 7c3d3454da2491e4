{{- include "weir.sortValues" . -}}
{{- if and (or .Values.topics (.Values.auth).adminSecretName) (not .Values.maintenance) }}
{{- $topics := dict }}
{{- range $name, $topic := .Values.topics }}
  {{- $settings := list }}
  {{- range $key, $value := $topic.config }}
    {{- $settings = append $settings (printf "%s=%s" $key (include "weir.text" $value)) }}
  {{- end }}
  {{- $_ := set $topics $name (dict "partitions" ($topic.partitions | default -1) "replicas" ($topic.replicas | default -1) "settings" $settings) }}
{{- end }}
{{- $access := .Values.access | default dict }}
{{- $users := dict }}
{{- $passwords := dict }}
{{- $declared := deepCopy ($access.users | default dict) }}
{{- $acls := $access.acls | default list }}
{{- with include "weir.metricsUser" . }}
  {{- $_ := set $declared . (dict "secretName" $.Values.podMonitor.secretName) }}
  {{- $acls = append $acls (dict "principal" (print "User:" .) "cluster" true "allow" (list "describe")) }}
{{- end }}
{{- range $name, $user := $declared }}
  {{- $variable := print "WEIR_PASSWORD_" (len $users) }}
  {{- $_ := set $users $name (dict "password" (dict "env" $variable) "mechanisms" (list "SCRAM-SHA-512")) }}
  {{- $_ := set $passwords $variable (dict "name" $user.secretName "key" ($user.secretKey | default "password")) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "weir.name" . }}-provision
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "10"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: PostSync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  backoffLimit: 1
  activeDeadlineSeconds: 1800
  template:
    metadata:
      labels: {{- include "weir.helperLabels" (list . "provision") | nindent 8 }}
      annotations: {{ include "weir.jobAnnotations" . }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "weir.podSpec" . | nindent 6 }}
      containers:
        - name: provision
          {{- set (include "weir.container" . | fromYaml) "image" ((.Values.hooks).image | default .Values.image) | toYaml | nindent 10 }}
          command:
            - /usr/bin/weir
            - provision
            - --brokers={{ int .Values.replicas }}
            - {{ print "--topics=" (toJson $topics) | quote }}
            {{- /* Kubernetes would expand a $ in a name. */}}
            {{- if or $users $acls }}
            - {{ print "--access=" (toJson (dict "users" $users "acls" $acls)) | replace "$" "\\u0024" | quote }}
            {{- end }}
            {{- if (.Values.tls).secretName }}
            - --command-config=/run/weir/profiles/node.properties
            {{- else }}
            - --bootstrap-server={{ include "weir.domain" . }}:9092
            {{- end }}
          {{- with (.Values.auth).adminSecretName }}
            - --admin={{ include "weir.adminName" $ }}
          env:
            - name: WEIR_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: password}
            {{- range $variable, $secret := $passwords }}
            - name: {{ $variable }}
              valueFrom:
                secretKeyRef: {{ toJson $secret }}
            {{- end }}
          {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
      {{- with (.Values.tls).secretName }}
          volumeMounts: {{- include "weir.tlsMounts" $ | nindent 12 }}
      volumes:
        - name: config
          configMap: {name: {{ include "weir.name" $ }}}
        - name: weir-tls
          secret: {secretName: {{ quote . }}}
      {{- end }}
{{- end }}
