{{- /* The Jobs that check an upgrade or a rollback, and then replace the pods. See go doc ./internal/tool/helmhook. */}}

{{- /* These outlast Helm's timeout, so that an update can finish without Helm. */}}
{{- define "weir.hookAccess" -}}
name: {{ include "weir.name" . }}-hooks
labels: {{- include "weir.objectLabels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-upgrade,pre-rollback
  helm.sh/hook-weight: "-1"
  argocd.argoproj.io/hook: PreSync
  argocd.argoproj.io/sync-wave: "-1"
{{- end }}

{{- define "weir.hookPod" -}}
serviceAccountName: {{ include "weir.name" . }}-hooks
restartPolicy: Never
{{ include "weir.podSpec" . }}
{{- with (.Values.affinity).nodeAffinity }}
affinity: {nodeAffinity: {{ toJson . }}}
{{- end }}
{{- end }}

{{- define "weir.hookContainer" -}}
{{ set (include "weir.container" . | fromYaml) "image" ((.Values.hooks).image | default .Values.image) | toYaml }}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {{ (.Values.resources).limits | default dict | toJson }}
{{- end }}

{{- if and (dig "enabled" true (.Values.hooks | default dict)) (not .Values.maintenance) }}
{{- $name := include "weir.name" . }}
{{- $set := (include (print .Template.BasePath "/statefulset.yaml") . | fromYaml).spec }}
{{- $node := first $set.template.spec.containers }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
  {{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "weir.hookAccess" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "weir.hookAccess" . | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get, patch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: [get]}
  # The new values do not tell which pods a change removes.
  - {apiGroups: [""], resources: [pods], verbs: [get]}
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "weir.hookAccess" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-hooks}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-hooks, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: PreSync
spec:
  backoffLimit: 0
  # A missing image or secret fails the check within Helm's default timeout.
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "weir.helperLabels" (list . "check") | nindent 8 }}
      annotations: {{ .Values.podAnnotations | default dict | toJson }}
    spec:
      {{- include "weir.hookPod" . | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.hookContainer" . | nindent 10 }}
          command:
            - /usr/bin/weir
            # An alias of helm-hook, which an older image prints in its error.
            - set-image-or-hooks.image-to-a-newer-weir
            - check
            - {{ $name }}
            - --replicas={{ int .Values.replicas }}
            - {{ print "--claims=" (toJson $set.volumeClaimTemplates) | quote }}
            {{- range $key, $value := include "weir.fixed" . | fromYaml }}
            - {{ print "--fixed=" $key "=" $value | quote }}
            {{- end }}
          {{- $firstPod := dict
            "metadata.name" (first $pods)
            "metadata.labels['statefulset.kubernetes.io/pod-name']" (first $pods)
            "metadata.labels['apps.kubernetes.io/pod-index']" "0"
          }}
          env:
            {{- range $variable := $node.env }}
            {{- with get $firstPod (((.valueFrom).fieldRef).fieldPath | default "") }}
            - {{ dict "name" $variable.name "value" . | toJson }}
            {{- else }}
            - {{ toJson $variable }}
            {{- end }}
            {{- end }}
            {{- with (.Values.auth).adminSecretName }}
            # Unused here, but a wrong name then stops the upgrade before it begins.
            - {name: ADMIN_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
          volumeMounts: {{- toYaml $node.volumeMounts | nindent 12 }}
      volumes:
        - {name: data, emptyDir: {}}
        # The ConfigMap does not exist yet at Argo CD's first sync.
        - {name: config, emptyDir: {}}
        {{- range $set.template.spec.volumes }}
        {{- if ne .name "config" }}
        - {{ toJson . }}
        {{- end }}
        {{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-roll
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-output-log-policy: hook-failed
    # PostSync would wait for healthy pods, and so never repair one.
    argocd.argoproj.io/hook: Sync
spec:
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "weir.helperLabels" (list . "roll") | nindent 8 }}
      annotations: {{ .Values.podAnnotations | default dict | toJson }}
    spec:
      {{- include "weir.hookPod" . | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.hookContainer" . | nindent 10 }}
          command: [/usr/bin/weir, helm-hook, roll, {{ $name }}, --stall={{ (.Values.hooks).stallSeconds | default 1800 | int }}s]
{{- end }}
