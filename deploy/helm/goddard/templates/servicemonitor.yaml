{{- if eq (toString (.Values.serviceMonitor).enabled) "true" }}
{{- $monitor := .Values.serviceMonitor }}
{{- $interval := include "goddard.seconds" (list "serviceMonitor.interval" $monitor.interval) | int }}
{{- $timeout := include "goddard.seconds" (list "serviceMonitor.scrapeTimeout" $monitor.scrapeTimeout) | int }}
{{- if and $interval (gt $timeout $interval) }}
{{- fail "serviceMonitor.scrapeTimeout must not be longer than serviceMonitor.interval" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "goddard.fullname" . }}
  labels: {{- include "goddard.labelsWith" (list . "serviceMonitor.labels" $monitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "goddard.labels" . | nindent 6 }}
  endpoints:
    # Only the servers' own Service has this port. It includes the pods that are not ready.
    - port: http
      path: /metrics
      {{- if $monitor.loginSecretName }}
      basicAuth:
        username: {name: {{ quote $monitor.loginSecretName }}, key: username}
        password: {name: {{ quote $monitor.loginSecretName }}, key: password}
      {{- else if and (eq (include "goddard.auth" .) "on") (ne (toString .Values.publicMetrics) "true") }}
      {{- fail "with auth=true, Prometheus needs a login: set serviceMonitor.loginSecretName, or publicMetrics=true" }}
      {{- end }}
      {{- with $interval }}
      interval: {{ . }}s
      {{- end }}
      {{- with $timeout }}
      scrapeTimeout: {{ . }}s
      {{- end }}
      {{- range $key := list "relabelings" "metricRelabelings" }}
      {{- with get $monitor $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if $monitor.tlsConfig }}
      scheme: https
      tlsConfig: {{- toYaml $monitor.tlsConfig | nindent 8 }}
      {{- else if and (include "goddard.scrapesWithTLS" .) (not .Values.tls.secretName) }}
      # The login needs TLS. The cluster's CA is in no Secret, so only serviceMonitor.tlsConfig can verify the servers.
      scheme: https
      tlsConfig: {insecureSkipVerify: true}
      {{- else if or (include "goddard.enforcesTLS" .) (include "goddard.scrapesWithTLS" .) }}
      {{- if eq .Values.tls.clientAuth "require" }}
      {{- fail "with tls.clientAuth=require, Prometheus needs a certificate: set serviceMonitor.tlsConfig" }}
      {{- end }}
      scheme: https
      tlsConfig:
        serverName: {{ include "goddard.fullname" . }}.{{ .Release.Namespace }}.svc
        {{- if .Values.tls.hasCA }}
        ca: {secret: {name: {{ quote .Values.tls.secretName }}, key: ca.crt}}
        {{- end }}
      {{- end }}
{{- end }}
