{{/* Refuses values that contradict each other or would leave the cluster unprotected. values.schema.json checks types. */}}
{{- define "weir.checkValues" -}}
{{- if or (lt (int .Values.controllers) 1) (gt (int .Values.controllers) (int .Values.replicas)) }}
  {{- fail "controllers must be at least 1 and at most replicas" }}
{{- end }}
{{- include "weir.checkSettings" . }}

{{- $auth := .Values.auth | default dict }}
{{- $access := .Values.access | default dict }}
{{- $external := .Values.external | default dict }}
{{- $console := .Values.console | default dict }}
{{- $backupTo := (.Values.backup).to | default "" }}
{{- $oidc := and $console.enabled (or $console.oidcIssuer $console.oidcClientId $console.oidcSecretName $console.oidcCaSecretName $console.oidcScopes $console.oidcAudience) }}
{{- $balanced := eq ($external.type | default "") "LoadBalancer" }}
{{- $memory := include "weir.text" (.Values.goMemLimit | default "") }}
{{- $metricsLogin := has "metrics-login" (include "weir.protections" . | splitList " ") }}
{{- /* Each row has a message, whether a value is set, and whether that value has what it needs. */}}
{{- range list
  (list "auth needs tls.secretName, because the nodes identify each other by certificate" $auth.adminSecretName (.Values.tls).secretName)
  (list "auth.adminName needs auth.adminSecretName" (ne (include "weir.adminName" .) "admin") $auth.adminSecretName)
  (list "auth.nodeSubject needs auth.adminSecretName" (ne ($auth.nodeSubject | default "CN=weir") "CN=weir") $auth.adminSecretName)
  (list "access needs auth.adminSecretName, which turns on logins and ACLs" (or $access.users $access.acls) $auth.adminSecretName)
  (list "access.users must not list the administrator, whose password is in auth.adminSecretName" (hasKey ($access.users | default dict) (include "weir.adminName" .)) false)
  (list "access.users must not list the PodMonitor's user, whose password is in podMonitor.secretName" (hasKey ($access.users | default dict) (include "weir.metricsUser" .)) false)
  (list "with auth, podMonitor needs podMonitor.secretName, because metrics that name topics and groups need a login" (and (.Values.podMonitor).enabled $auth.adminSecretName $metricsLogin) (.Values.podMonitor).secretName)
  (list "with an authorizer, or logins on all listeners, the Jobs read the pods' metrics with the certificate in tls.secretName; without it, set hooks.enabled=false, or open the metrics with weir.metrics.anonymous.enable=true in config" (and (include "weir.runsJobs" .) $metricsLogin) (.Values.tls).secretName)
  (list "external.sourceRanges needs external.type=LoadBalancer" (and $external.type $external.sourceRanges) $balanced)
  (list "each load balancer needs a name: set external.host, such as kafka-{n}.example.com" $balanced (contains "{n}" ($external.host | default "")))
  (list "external needs auth.adminSecretName, or external.allowAnonymous to give everyone full access" $external.type (or $auth.adminSecretName $external.allowAnonymous))
  (list "console.url needs auth.adminSecretName, so that users sign in" (and $console.enabled $console.url) $auth.adminSecretName)
  (list "single sign-on needs console.oidcIssuer, console.oidcClientId and auth.adminSecretName" $oidc (and $console.oidcIssuer $console.oidcClientId $auth.adminSecretName))
  (list "console.connectSecretName needs console.connectUrl" (and $console.enabled $console.connectSecretName) $console.connectUrl)
  (list "console.connectUrl needs http:// or https://, and its password belongs in console.connectSecretName" (and $console.enabled $console.connectUrl) (regexMatch "^https?://[^@]+$" ($console.connectUrl | default "")))
  (list "backup.to needs s3://BUCKET/PREFIX/, or /backup/FOLDER with backup.claimName" $backupTo (or (hasPrefix "s3://" $backupTo) (and (.Values.backup).claimName (regexMatch "^(file://)?/backup/[^/]" $backupTo))))
  (list "goMemLimit needs a whole number and a unit such as MiB or GiB" (regexMatch "^[0-9]" $memory) (regexMatch "^[0-9]+(([KMGT]i)?B)?$" $memory))
}}
  {{- if and (index . 1) (not (index . 2)) }}
    {{- fail (first .) }}
  {{- end }}
{{- end }}

{{- include "weir.checkUnknownSecurity" . }}
{{- range $name, $topic := .Values.topics }}
  {{- if gt (int $topic.replicas) (int $.Values.replicas) }}
    {{- fail (printf "topics: %s has more replicas than there are pods" $name) }}
  {{- end }}
{{- end }}
{{- end -}}

{{- define "weir.checkSettings" -}}
{{- $features := include "weir.featureSettings" . | fromYaml }}
{{- $given := dict }}
{{- range $key, $value := .Values.config }}
  {{- if or (eq $key "broker.id") (hasKey (include "weir.identitySettings" $ | fromYaml) $key) }}
    {{- fail (printf "config: the chart sets %s itself" $key) }}
  {{- else if or (kindIs "map" $value) (kindIs "invalid" $value) }}
    {{- fail (printf "config: %s needs a value; with --set, escape the dots in a key: config.num\\.partitions=3" $key) }}
  {{- end }}
  {{- $_ := set $given $key "config" }}
{{- end }}
{{- range .Values.extraEnv | default list }}
  {{- if hasPrefix "KAFKA_" .name }}
    {{- $_ := set $given (trimPrefix "KAFKA_" .name | lower | replace "___" "-" | replace "_" ".") "extraEnv" }}
  {{- end }}
{{- end }}
{{- range $key, $place := $given }}
  {{- if or (hasKey $features $key) (and (eq $place "extraEnv") (hasKey (include "weir.addedSettings" $ | fromYaml) $key)) }}
    {{- fail (printf "%s: %s is already set by tls, auth, external, stableAddresses or rackFromZone" $place $key) }}
  {{- else if and (has $key (list "listeners" "listener.security.protocol.map")) (or $.Values.topics ($.Values.console).enabled ($.Values.backup).to) }}
    {{- fail (printf "%s: topics, console and backup work only with the chart's own %s" $place $key) }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* What a running release cannot change. The ConfigMap records it. */}}
{{- define "weir.fixed" -}}
clusterId: {{ include "weir.clusterId" . | quote }}
controllers: {{ int .Values.controllers | quote }}
protocol: {{ include "weir.protocol" . }}
{{- end -}}
