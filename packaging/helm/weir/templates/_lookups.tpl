{{/* These checks ask Kubernetes. Where lookup finds nothing, as in Argo CD, only the check Job and the nodes refuse. */}}

{{- define "weir.checkChange" -}}
{{- $name := include "weir.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $new := include "weir.fixed" . | fromYaml }}
{{- $installed := (lookup "v1" "ConfigMap" $namespace $name).data }}
{{- $kept := (lookup "v1" "ConfigMap" $namespace (print $name "-volumes")).data }}
{{- /* A reinstallation with the same values needs no right to list the claims. */}}
{{- if and $kept (not $installed) (ne (toJson $kept) (toJson $new)) }}
  {{- if not (include "weir.hasVolumes" .) }}
    {{- $kept = dict }}
  {{- end }}
{{- end }}

{{- $strength := dict "PLAINTEXT" 0 "SSL" 1 "SASL_SSL" 2 }}
{{- with $kept }}
  {{- if lt (get $strength $new.protocol) (get $strength .protocol) }}
    {{- $problem := printf "these values turn off tls or auth for the existing data (%s instead of %s)" $new.protocol .protocol }}
    {{- fail (printf "%s. Add your values file or --reuse-values. If you mean it, first run: kubectl -n %s delete configmap %s-volumes" $problem $namespace $name) }}
  {{- end }}
{{- end }}

{{- with $old := $installed | default $kept }}
  {{- if not $old.protocol }}
    {{- fail "this release is too old to be upgraded directly; upgrade it to chart 0.8 first" }}
  {{- end }}
  {{- /* Other voters could form a majority that lacks some or all of the metadata. */}}
  {{- range $key := list "clusterId" "controllers" }}
    {{- if ne (get $old $key) (get $new $key) }}
      {{- fail (printf "%s cannot change from %s to %s, because the volumes data-%s-N were set up with it" $key (get $old $key) (get $new $key) $name) }}
    {{- end }}
  {{- end }}
  {{- if and (ne $old.protocol $new.protocol) (lookup "apps/v1" "StatefulSet" $namespace $name) }}
    {{- $stop := printf "kubectl -n %s delete statefulset %s --cascade=foreground" $namespace $name }}
    {{- fail (printf "tls and auth cannot be turned on or off while the cluster runs. This stops it and keeps its volumes: %s" $stop) }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Where Helm is not connected, the nodes check their volumes. Helm keeps its releases in Secrets, so it may list them. */}}
{{- define "weir.guardsVolumes" -}}
{{- $volumes := print (include "weir.name" .) "-volumes" }}
{{- if or (.Values.auth).adminSecretName .Values.allowWeakerSecurity }}
{{- else if lookup "v1" "ConfigMap" .Release.Namespace (include "weir.name" $) }}
{{- else if lookup "v1" "ConfigMap" .Release.Namespace $volumes }}
{{- else if not (lookup "v1" "Secret" .Release.Namespace "") }}true{{ end }}
{{- end -}}

{{- define "weir.hasVolumes" -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
  {{- if regexMatch (printf "^data-%s-[0-9]+$" (include "weir.name" $)) .metadata.name }}true{{ end }}
{{- end }}
{{- end -}}

{{/* A pod that lacks a secret only waits, and has no log that Helm could show. A parent chart may be about to create the secrets. */}}
{{- define "weir.checkSecrets" -}}
{{- $secrets := list
  (dict "value" "tls.secretName" "name" (.Values.tls).secretName "keys" (list "tls.key" "tls.crt" "ca.crt"))
  (dict "value" "auth.adminSecretName" "name" (.Values.auth).adminSecretName "keys" (list "password"))
  (dict "value" "podMonitor.secretName" "name" (.Values.podMonitor).secretName "keys" (list "password"))
}}
{{- range $name, $user := (.Values.access).users }}
  {{- $keys := list ($user.secretKey | default "password") }}
  {{- $secrets = append $secrets (dict "value" (print "access.users." $name) "name" $user.secretName "keys" $keys) }}
{{- end }}
{{- range $secrets }}
  {{- if and .name (not (include "weir.isSubchart" $)) }}
    {{- $subject := printf "%s: the secret %s in the namespace %s" .value .name $.Release.Namespace }}
    {{- $secret := lookup "v1" "Secret" $.Release.Namespace .name }}
    {{- if $secret }}
      {{- range .keys }}
        {{- if not (dig "data" . "" $secret | b64dec | trimAll "\r\n") }}
          {{- fail (printf "%s has no value for the key %s" $subject .) }}
        {{- end }}
      {{- end }}
    {{- /* Even an empty list shows that Helm is connected. */}}
    {{- else if lookup "v1" "Secret" $.Release.Namespace "" }}
      {{- fail (printf "%s does not exist; create it first" $subject) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Old and new pods must trust each other. An unhealthy cluster is not checked, because the change may be its repair. */}}
{{- define "weir.checkAuthority" -}}
{{- with $name := (.Values.tls).secretName }}
  {{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "weir.name" $) }}
  {{- range dig "spec" "template" "spec" "volumes" list $set }}
    {{- if and (eq .name "weir-tls") (gt (int $set.spec.replicas) 1) (eq (int $set.status.readyReplicas) (int $set.spec.replicas)) }}
      {{- $old := lookup "v1" "Secret" $.Release.Namespace .secret.secretName | include "weir.authorities" | fromJsonArray }}
      {{- $new := lookup "v1" "Secret" $.Release.Namespace $name | include "weir.authorities" | fromJsonArray }}
      {{- $all := concat $old $new }}
      {{- if and $old $new (eq (len $all) (len (uniq $all))) }}
        {{- fail (printf "tls.secretName: %s and %s trust different authorities; first put both into ca.crt of both secrets" .secret.secretName $name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The certificates in a secret's ca.crt, as JSON. */}}
{{- define "weir.authorities" -}}
{{ regexFindAll "BEGINCERTIFICATE-+[^-]+" (dig "data" "ca.crt" "" . | b64dec | nospace) -1 | default list | uniq | toJson }}
{{- end -}}
