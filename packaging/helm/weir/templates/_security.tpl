{{/* Refuses an unknown value that asks for a protection which the release would lack. */}}
{{- define "weir.checkUnknownSecurity" -}}
{{- $has := include "weir.protections" . | splitList " " }}
{{- /* Each row has a protection, whether the release has it, the words that ask for it, and how to get it. */}}
{{- $rows := list
  (list "TLS" (has "tls" $has) "m?tls|ssl|(key|trust) ?store|certs?|certificates?|encrypt(ion|ed)?" "set tls.secretName")
  (list "logins" (has "login" $has) "authn?|authentication|sasl|scram|jaas|kerberos|oauth|passwords?|security enabled" "set auth.adminSecretName")
  (list "client certificates" (has "mtls" $has) "m ?tls|mutual|(tls|ssl|require) client auth" "set listener.name.client.ssl.client.auth=required in config")
  (list "ACLs" (has "acl" $has) "acls?|authz|authorizer|authorization|super ?users" "set auth.adminSecretName")
  (list "a network policy" false "network ?polic(y|ies)( enabled| create)? ?$" "create one yourself")
  (list "encrypted volumes" false "(storage|persistence) encrypt(ion|ed)?" "choose them with storage.className")
  (list "a limit on source addresses" (or (not (.Values.external).type) (.Values.external).sourceRanges) "source ?ranges?" "set external.sourceRanges")
  (list "a read-only console" (or (not (.Values.console).enabled) (.Values.console).readOnly) "console read ?only" "set console.readOnly")
}}
{{- range $path, $value := .unknown }}
  {{- /* A topic's name asks for nothing. */}}
  {{- $requests := include "weir.requests" (list (regexReplaceAll "^topics\\..*\\." $path "") $value) }}
  {{- range $rows }}
    {{- if and (not (index . 1)) (regexMatch (printf "(?m)\\b(%s)\\b" (index . 2)) $requests) }}
      {{- fail (printf "the unknown value %q asks for %s, which this release would not get: %s, and remove the value" $path (first .) (last .)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Given a path and its value, prints a line of lowercase words for each thing below it that is switched on. */}}
{{- define "weir.requests" -}}
{{- $path := first . }}
{{- $value := last . }}
{{- $words := regexReplaceAll "([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z]{2})" $path "${1}${3} ${2}${4}" | lower }}
{{- $words = regexReplaceAll "[^a-z0-9]+" $words " " }}
{{- /* These are free text, belong to components that this chart does not run, or turn a protection off. */}}
{{- $unrelated := "\\b(annotations|labels|image|ingress|zookeeper|monitor|insecure)\\b" }}
{{- if or (regexMatch $unrelated $words) (include "weir.isDisabled" $value) }}
{{- else if kindIs "map" $value }}
  {{- range $key, $child := $value }}
    {{- include "weir.requests" (list (print $path "." $key) $child) }}
  {{- end }}
{{- else if kindIs "slice" $value }}
  {{- range $value }}
    {{- include "weir.requests" (list $path .) }}
  {{- end }}
{{- else if regexMatch "\\b(disabled?|allow (plaintext|anonymous))\\b" $words }}
  {{- if eq (toString $value) "false" }}
{{ $words | replace "plaintext" "tls" | replace "anonymous" "auth" }}
  {{- end }}
{{- else if and $value (not (regexMatch "(?i)^(false|no|off|none|disabled|plaintext|jks|pem)$" (toString $value))) }}
{{ $words }}
  {{- /* The value itself may name a protocol, or hold Kafka's settings. */}}
  {{- range regexFindAll "SASL|SSL|AUTHORIZER|authorizer\\.class|(?i:^(m?tls|ssl|sasl(_[a-z]+)?)$)" (toString $value) -1 }}
{{ lower . | replace "_" " " }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Nobody gets an open cluster without asking for one. */}}
{{- define "weir.checkLogins" -}}
{{- $external := .Values.external | default dict }}
{{- $allowed := or .Values.allowAnonymous (and $external.type $external.allowAnonymous) }}
{{- if and (has "anonymous" (include "weir.protections" . | splitList " ")) (not $allowed) }}
  {{- fail "set auth.adminSecretName, or allowAnonymous=true to admit everyone who can reach the pods" }}
{{- end }}
{{- end -}}

{{/* The protections that clients get, as words, with "anonymous" for a listener without a login. They may be set up in config and extraEnv. */}}
{{- define "weir.protections" -}}
{{- $settings := dict }}
{{- range include "weir.properties" . | trim | splitList "\n" }}
  {{- $line := splitn "=" 2 . }}
  {{- $_ := set $settings $line._0 $line._1 }}
{{- end }}
{{- range .Values.extraEnv | default list }}
  {{- if and (hasPrefix "KAFKA_" .name) .value }}
    {{- $_ := set $settings (trimPrefix "KAFKA_" .name | lower | replace "_" ".") (toString .value) }}
  {{- end }}
{{- end }}
{{- $protocols := dict }}
{{- range get $settings "listener.security.protocol.map" | upper | nospace | splitList "," }}
  {{- $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) }}
{{- end }}
{{- $listeners := without (regexFindAll "[\\w-]+://" (upper $settings.listeners) -1) "CONTROLLER://" }}
{{- $internal := print (get $settings "inter.broker.listener.name" | upper) "://" }}
{{- $forClients := without $listeners $internal | default $listeners }}
{{- $open := false }}
{{- range $listeners }}
  {{- $name := trimSuffix "://" . }}
  {{- $protocol := get $protocols $name | default $name }}
  {{- $clientAuth := get $settings (printf "listener.name.%s.ssl.client.auth" (lower $name)) }}
  {{- if eq $protocol "SSL" }}
    {{- $clientAuth = $clientAuth | default (get $settings "ssl.client.auth") }}
  {{- end }}
  {{- $login := or (hasPrefix "SASL" $protocol) (and (eq $protocol "SSL") (eq $clientAuth "required")) }}
  {{- $open = or $open (not $login) }}
  {{- if has . $forClients }}
    {{- if $login }} login{{ else }} anonymous{{ end }}
    {{- if hasSuffix "SSL" $protocol }} tls{{ if eq $clientAuth "required" }} mtls{{ end }}{{ end }}
  {{- end }}
{{- end }}
{{- $acl := get $settings "authorizer.class.name" }}
{{- if $acl }} acl{{ end }}
{{- if and (or $acl (not $open)) (ne (get $settings "weir.metrics.anonymous.enable" | lower) "true") }} metrics-login{{ end }}
{{- end -}}
