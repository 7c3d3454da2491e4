{{/* Values files often keep the keys of other charts, so unknown values only warn, unless they ask for security. */}}

{{- define "weir.knownValues" -}}
single: [
  image, imagePullPolicy, imagePullSecrets, replicas, controllers, clusterId, clusterDomain, config, stableAddresses,
  rackFromZone, maintenance, resources, goMemLimit, extraEnv, extraVolumes, extraVolumeMounts, serviceAccountName,
  commonLabels, podLabels, podAnnotations, nodeSelector, tolerations, affinity, topologySpreadConstraints,
  podSecurityContext, allowAnonymous, allowWeakerSecurity, global, enabled]
groups:
  tls: [secretName]
  auth: [adminSecretName, adminName, nodeSubject]
  topics: [partitions, replicas, config]
  access: [users, acls]
  external: [type, host, firstNodePort, annotations, sourceRanges, allowAnonymous]
  schemaRegistry: [enabled]
  console: [enabled, url, readOnly, resources, oidcIssuer, oidcClientId, oidcSecretName, oidcCaSecretName, oidcScopes, oidcAudience, connectUrl, connectSecretName]
  backup: [to, claimName, secretName, serviceAccountName, every, keep, paused, extraArgs, extraEnv, resources]
  podMonitor: [enabled, labels, secretName]
  hooks: [enabled, image, adopt] # --reuse-values keeps adopt, which is gone, in every upgraded release
  storage: [size, className]
  serviceAccount: [create, annotations]
{{- end -}}

{{/*
Sets .unknown to the unknown values by their paths, and empties each group that has another chart's form, such as a
list of topics. Helm promises no order of templates, so each one that reads a group begins with this.
*/}}
{{- define "weir.sortValues" -}}
{{- if not (hasKey . "unknown") }}
  {{- $known := include "weir.knownValues" . | fromYaml }}
  {{- $unknown := dict }}
  {{- range $key, $value := .Values }}
    {{- $fields := get $known.groups $key }}
    {{- if or (has $key $known.single) (kindIs "invalid" $value) }}
    {{- else if not $fields }}
      {{- $_ := set $unknown $key $value }}
    {{- else if or (not (kindIs "map" $value)) (and (eq $key "external") (include "weir.isDisabled" $value)) }}
      {{- $_ := set $unknown $key $value }}
      {{- $_ := set $.Values $key dict }}
    {{- else if eq $key "topics" }}
      {{- range $name, $topic := $value }}
        {{- include "weir.addUnknown" (list $unknown (print "topics." $name) $topic $fields) }}
      {{- end }}
    {{- else }}
      {{- include "weir.addUnknown" (list $unknown $key $value $fields) }}
    {{- end }}
  {{- end }}
  {{- $access := .Values.access | default dict }}
  {{- range $field, $kind := dict "users" "map" "acls" "slice" }}
    {{- $value := get $access $field }}
    {{- if not (kindIs $kind $value) }}
      {{- $_ := unset $access $field }}
      {{- if $value }}
        {{- $_ := set $unknown (print "access." $field) $value }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /* Helm can keep the null of --set access.users.NAME=null. */}}
  {{- range $name, $user := $access.users }}
    {{- if not $user }}
      {{- $_ := unset $access.users $name }}
    {{- end }}
  {{- end }}
  {{- $_ := set . "unknown" $unknown }}
{{- end }}
{{- end -}}

{{/* Given the result, and a group's path, values and known fields. The fields of a disabled group ask for nothing. */}}
{{- define "weir.addUnknown" -}}
{{- $group := index . 2 }}
{{- range $field, $value := $group }}
  {{- if not (has $field (last $)) }}
    {{- $_ := set (first $) (print (index $ 1) "." $field) (ternary $value "" (empty (include "weir.isDisabled" $group))) }}
  {{- end }}
{{- end }}
{{- end -}}

{{- define "weir.isDisabled" -}}
{{ if kindIs "map" . }}{{ if eq (toString .enabled) "false" }}true{{ end }}{{ end }}
{{- end -}}

{{/* One warning on each line. They never show a value, which may be a password. */}}
{{- define "weir.warnings" -}}
{{- range $path, $_ := .unknown }}
Warning: the value {{ quote $path }} has no effect. `helm show values` lists the names and forms that this chart knows.
{{- end }}
{{- $external := .Values.external | default dict }}
{{- $console := .Values.console | default dict }}
{{- $backup := .Values.backup | default dict }}
{{- /* Each row has a message, whether a value is set, and whether that value has what it needs. */}}
{{- range list
  (list "the values of external need external.type" (or $external.host $external.annotations $external.sourceRanges $external.allowAnonymous) $external.type)
  (list "external.firstNodePort needs external.type=NodePort" (ne (include "weir.firstNodePort" .) "30090") (eq (toString $external.type) "NodePort"))
  (list "external.allowAnonymous has no effect with auth" $external.allowAnonymous (not (.Values.auth).adminSecretName))
  (list "the values of console need console.enabled" (or $console.url $console.readOnly $console.resources $console.oidcIssuer $console.connectUrl) $console.enabled)
  (list "the values of backup need backup.to" (or $backup.claimName $backup.secretName $backup.serviceAccountName $backup.keep $backup.paused $backup.extraArgs) $backup.to)
  (list "no backups are taken while backup.paused is set" (and $backup.to $backup.paused) false)
  (list "podMonitor.labels needs podMonitor.enabled" (.Values.podMonitor).labels (.Values.podMonitor).enabled)
  (list "podMonitor.secretName needs podMonitor.enabled and auth" (.Values.podMonitor).secretName (include "weir.metricsUser" .))
  (list "serviceAccount.annotations needs serviceAccount.create" (.Values.serviceAccount).annotations (.Values.serviceAccount).create)
  (list "enabled=false needs a condition in a parent chart" (include "weir.isDisabled" .Values) false)
}}
  {{- if and (index . 1) (not (index . 2)) }}
Warning: {{ first . }}.
  {{- end }}
{{- end }}
{{- /* Below a parent chart, these may be meant for its other subcharts. */}}
{{- if and (kindIs "map" .Values.global) (not (include "weir.isSubchart" .)) }}
  {{- $own := dict "storageClass" "storage.className" "defaultStorageClass" "storage.className" "imageRegistry" "image" "imagePullSecrets" "imagePullSecrets" }}
  {{- range $key, $_ := .Values.global }}
Warning: the value {{ print "global." $key | quote }} has no effect{{ with get $own $key }}; use {{ . }}{{ end }}.
  {{- end }}
{{- end }}
{{- range $key, $_ := include "weir.labels" . | fromYaml }}
  {{- if or (hasKey ($.Values.commonLabels | default dict) $key) (hasKey ($.Values.podLabels | default dict) $key) }}
Warning: the chart sets the label {{ $key }} itself.
  {{- end }}
{{- end }}
{{- if not (include "weir.runsJobs" .) }}
Warning: hooks.enabled is false, so upgrades lack these checks:
  - that the new image, settings and certificate work, and that old and new pods can connect to each other
  - that a broker which you remove has no replicas
  - that all other pods are in sync before one stops; Kubernetes only waits for readiness
{{- end }}
{{- end -}}
