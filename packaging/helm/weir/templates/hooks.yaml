{{- include "weir.sortValues" . -}}
{{- /* The Jobs that check an upgrade or a rollback, and then replace the pods. See go doc ./internal/ops/tool/helmhook. */}}

{{- /* A Job's account, with the rules that both Jobs need. The caller may append more. */}}
{{- define "weir.hookAccess" -}}
{{- $name := include "weir.name" .root }}
{{- $metadata := dict "name" (print $name "-" .job) "labels" (include "weir.objectLabels" .root | fromYaml) "annotations" .annotations -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $metadata.name }}, namespace: {{ quote .root.Release.Namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get, patch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}, {{ $name }}-volumes], verbs: [get]}
  # The new values do not tell which pods a change removes.
  - {apiGroups: [""], resources: [pods], verbs: [get]}
{{- end }}

{{- /* A Job with an injected sidecar never ends. */}}
{{- define "weir.jobAnnotations" -}}
{{ merge (dict "sidecar.istio.io/inject" "false" "linkerd.io/inject" "disabled" "vault.hashicorp.com/agent-pre-populate-only" "true")
  (.Values.podAnnotations | default dict) | toJson }}
{{- end }}

{{- define "weir.hookPod" -}}
restartPolicy: Never
{{ include "weir.podSpec" . }}
{{- with (.Values.affinity | default dict).nodeAffinity }}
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

{{- if and (include "weir.runsJobs" .) (not .Values.maintenance) }}
{{- $name := include "weir.name" . }}
{{- $set := (include (print .Template.BasePath "/statefulset.yaml") . | fromYaml).spec }}
{{- $node := first $set.template.spec.containers }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
  {{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
{{- $command := list "/usr/bin/weir" "helm-hook" }}
{{- $checkEvents := "pre-upgrade,pre-rollback" }}
{{- /* A wrong certificate would only make the installation time out. A parent chart may not have created the secrets yet. */}}
{{- if and (.Values.tls).secretName (not (include "weir.isSubchart" .)) }}
  {{- $checkEvents = print "pre-install," $checkEvents }}
{{- end }}
{{- $patch := list
  (dict "op" "replace" "path" "/spec/template/spec" "value" $set.template.spec)
  (dict "op" "replace" "path" "/spec/volumeClaimTemplates" "value" $set.volumeClaimTemplates)
}}
{{ include "weir.hookAccess" (dict "root" . "job" "check" "annotations" (dict
  "helm.sh/hook" $checkEvents "helm.sh/hook-weight" "-1"
  "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed"
  "argocd.argoproj.io/hook" "PreSync" "argocd.argoproj.io/sync-wave" "-1"
)) }}
---
# This access must outlast Helm's timeout, so the Job itself deletes the binding.
{{ include "weir.hookAccess" (dict "root" . "job" "roll" "annotations" (dict
  "helm.sh/hook" "post-upgrade,post-rollback" "helm.sh/hook-weight" "-1"
  "argocd.argoproj.io/hook" "Sync" "argocd.argoproj.io/sync-wave" "-1"
)) }}
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [rolebindings], resourceNames: [{{ $name }}-roll], verbs: [delete]}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $checkEvents }}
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
      annotations: {{ include "weir.jobAnnotations" . }}
    spec:
      serviceAccountName: {{ $name }}-check
      {{- include "weir.hookPod" . | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.hookContainer" . | nindent 10 }}
          command:
            {{- toYaml $command | nindent 12 }}
            - check
            - {{ $name }}
            - --replicas={{ int .Values.replicas }}
            {{- /* Kubernetes would expand $(NAME). */}}
            - {{ print "--patch=" (toJson $patch | replace "$" "\\u0024") | quote }}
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
            {{- if (.Values.tls).secretName }}
            - {name: WEIR_POD_TLS_NAME, value: {{ include "weir.domain" . }}}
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
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "weir.helperLabels" (list . "roll") | nindent 8 }}
      annotations: {{ include "weir.jobAnnotations" . }}
    spec:
      serviceAccountName: {{ $name }}-roll
      {{- include "weir.hookPod" . | nindent 6 }}
      containers:
        - name: weir
          {{- include "weir.hookContainer" . | nindent 10 }}
          command: {{ concat $command (list "roll" $name) | toJson }}
      {{- with (.Values.tls).secretName }}
          env:
            - {name: WEIR_POD_TLS_NAME, value: {{ include "weir.domain" $ }}}
          volumeMounts:
            - {name: weir-tls, mountPath: /run/weir/tls, readOnly: true}
      volumes:
        - name: weir-tls
          secret: {secretName: {{ quote . }}}
      {{- end }}
{{- end }}
