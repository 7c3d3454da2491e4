{{- include "weir.sortValues" . -}}
{{- if (.Values.console).enabled }}
{{- $labels := include "weir.helperLabels" (list . "console") }}
{{- $selector := pick (fromYaml $labels) "app.kubernetes.io/name" "app.kubernetes.io/instance" | toYaml }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "weir.name" . }}-console
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  # Sessions are kept in memory.
  replicas: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- include "weir.podSpec" . | nindent 6 }}
      containers:
        - name: console
          {{- include "weir.container" . | nindent 10 }}
          command:
            - /usr/bin/weir
            - console
            - --bootstrap-server={{ include "weir.domain" . }}:9092
            {{- if (.Values.tls).secretName }}
            - --command-config=/run/weir/profiles/client.properties
            {{- end }}
            {{- if (.Values.auth).adminSecretName }}
            - --sign-in
            {{- end }}
            {{- if .Values.console.readOnly }}
            - --read-only
            {{- end }}
            {{- with .Values.console.url }}
            - --listen=:9080
            - {{ print "--proxy-url=" . | quote }}
            {{- end }}
            {{- with .Values.console.oidcIssuer }}
            - {{ print "--oidc-issuer=" . | quote }}
            - {{ print "--oidc-client-id=" $.Values.console.oidcClientId | quote }}
            {{- end }}
            {{- with .Values.console.oidcScopes }}
            - {{ print "--oidc-scopes=" (join "," .) | quote }}
            {{- end }}
            {{- with .Values.console.oidcAudience }}
            - {{ print "--oidc-audience=" . | quote }}
            {{- end }}
            {{- if .Values.console.oidcCaSecretName }}
            - --oidc-ca=/run/weir/oidc/ca.crt
            {{- end }}
            {{- with .Values.console.connectUrl }}
            - {{ print "--connect=" . | quote }}
            {{- end }}
            {{- if .Values.console.connectSecretName }}
            - --connect-config=/run/weir/connect/connect.properties
            {{- end }}
          {{- with .Values.console.oidcSecretName }}
          env:
            - name: WEIR_OIDC_CLIENT_SECRET
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: client-secret}
          {{- end }}
          {{- /* Without a URL the console listens on loopback, which probes cannot reach. */}}
          {{- if .Values.console.url }}
          ports:
            - {name: http, containerPort: 9080}
          livenessProbe:
            httpGet: {path: /livez, port: 9080}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: 9080}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          {{- with .Values.console.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- if or (.Values.tls).secretName .Values.console.connectSecretName }}
          volumeMounts:
            {{- if (.Values.tls).secretName }}
            {{- include "weir.tlsMounts" $ | nindent 12 }}
            {{- end }}
            {{- if .Values.console.connectSecretName }}
            - {name: connect, mountPath: /run/weir/connect, readOnly: true}
            {{- end }}
            {{- if $.Values.console.oidcCaSecretName }}
            - {name: oidc-ca, mountPath: /run/weir/oidc, readOnly: true}
            {{- end }}
      volumes:
        {{- with $.Values.console.oidcCaSecretName }}
        - name: oidc-ca
          secret:
            secretName: {{ quote . }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- with .Values.console.connectSecretName }}
        - name: connect
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with (.Values.tls).secretName }}
        - name: config
          configMap: {name: {{ include "weir.name" $ }}}
        - name: weir-tls
          secret:
            secretName: {{ quote . }}
            # The nodes' key would give it all rights.
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
      {{- end }}
{{- if .Values.console.url }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weir.name" . }}-console
  labels: {{- include "weir.objectLabels" . | nindent 4 }}
spec:
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: http, port: 9080}
{{- end }}
{{- end }}
