{{/* These defaults are not in values.yaml, because helm upgrade --reuse-values does not read that file. */}}
{{- define "goddard.defaults" -}}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- include "goddard.labels" . | nindent 14 }}
{{- end }}

{{/*
An entry of goddard.defaults, in which each key of the value with that name replaces the default. "" removes a key. So
does null, if Helm passes it on. The argument is a list of the context and the name.
*/}}
{{- define "goddard.overridden" -}}
{{- $result := get (include "goddard.defaults" (first .) | fromYaml) (last .) }}
{{- range $key, $value := get (first .).Values (last .) | default dict }}
{{- if has (toJson $value) (list "null" `""`) }}
{{- $result = unset $result $key }}
{{- else }}
{{- $result = set $result $key $value }}
{{- end }}
{{- end }}
{{- toYaml $result }}
{{- end }}
