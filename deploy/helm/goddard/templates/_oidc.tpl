{{/* The environment for single sign-on, as a map. It is empty unless a value below oidc is set. */}}
{{- define "goddard.oidc" -}}
{{- $oidc := .Values.oidc | default dict }}
{{- if values $oidc | compact }}
{{- range list "issuer" "clientID" "consoleURL" "secretName" }}
{{- if not (get $oidc .) }}
{{- fail (printf "single sign-on needs oidc.%s" .) }}
{{- end }}
{{- end }}
{{- if not (or $oidc.admins $oidc.operators $oidc.viewers $oidc.namespaceRoles) }}
{{- fail "single sign-on needs oidc.admins, oidc.operators, oidc.viewers or oidc.namespaceRoles" }}
{{- end }}
GODDARD_OIDC_CLIENT_SECRET_FILE: /etc/goddard-oidc/client-secret
GODDARD_OIDC_SESSION_KEY_FILE: /etc/goddard-oidc/session-key
{{- if $oidc.caSecretName }}
GODDARD_OIDC_CA_FILE: /etc/goddard-oidc-ca/ca.crt
{{- end }}
{{- range $key := list "issuer" "clientID" "consoleURL" "rolesClaim" "nameClaim" "audience" "sessionTime" "trustAddresses" }}
{{- with get $oidc $key }}
GODDARD_OIDC_{{ snakecase $key | upper }}: {{ quote . }}
{{- end }}
{{- end }}
{{- range $key := list "admins" "operators" "viewers" "namespaceRoles" "scopes" }}
{{- with get $oidc $key }}
GODDARD_OIDC_{{ snakecase $key | upper }}: {{ include "goddard.csv" . | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A list as one line of CSV. The items are quoted, because the names of LDAP groups contain commas. */}}
{{- define "goddard.csv" -}}
{{- range $i, $item := . }}{{ if $i }},{{ end }}"{{ replace "\"" "\"\"" $item }}"{{ end }}
{{- end }}
