{{/* The name of the StatefulSet, with which the names of all other objects begin. */}}
{{- define "goddard.fullname" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if .Values.nameOverride }}{{ .Release.Name }}-{{ .Values.nameOverride }}
{{- else }}{{ .Release.Name }}
{{- end }}
{{- end }}

{{/* Fails an upgrade that would replace the release's servers by empty ones. Earlier charts have ignored both overrides. */}}
{{- define "goddard.checkName" -}}
{{- $name := include "goddard.fullname" . }}
{{- if and .Release.IsUpgrade (ne $name .Release.Name) (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
{{- $old := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if eq (dig "metadata" "labels" "app.kubernetes.io/name" "" $old) "goddard" }}
{{- fail (printf "this upgrade would rename the servers from %s to %s, and start them with empty volumes. Remove fullnameOverride and nameOverride" .Release.Name $name) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The instance is the full name, so that two copies of the chart in one release do not select each other's pods. */}}
{{- define "goddard.labels" -}}
app.kubernetes.io/name: goddard
app.kubernetes.io/instance: {{ include "goddard.fullname" . }}
{{- end }}

{{/* The chart's labels and further ones. The argument is a list of the context, the name of a value, and that value. */}}
{{- define "goddard.labelsWith" -}}
{{- $own := include "goddard.labels" (first .) }}
{{- range $key, $_ := last . }}
{{- if hasKey (fromYaml $own) $key }}
{{- fail (printf "%s: the chart finds its objects by the label %s. Use another label" (index $ 1) $key) }}
{{- end }}
{{- end }}
{{- $own }}
{{- include "goddard.texts" (rest .) }}
{{- end }}

{{/* The entries of a map as texts, each after a line break. The argument is a list of the name and the map. */}}
{{- define "goddard.texts" -}}
{{- range $key, $value := last . }}
{{- if and (kindIs "float64" $value) (ne $value (floor $value)) }}
{{- fail (printf "%s.%s was read as the number %v, which may lack zeros at its end. Put it in quotes" (first $) $key $value) }}
{{- else if not (kindIs "invalid" $value) }}
{{ quote $key }}: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if the servers refuse connections without TLS. */}}
{{- define "goddard.enforcesTLS" -}}
{{- if and .Values.tls.secretName (eq .Values.tls.mode "enforcing") }}true{{ end }}
{{- end }}

{{/* Not empty if the servers require a certificate of each client with TLS, but also accept clients without TLS. */}}
{{- define "goddard.tlsNeedsCertificate" -}}
{{- if and (eq .Values.tls.clientAuth "require") (not (include "goddard.enforcesTLS" .)) }}true{{ end }}
{{- end }}

{{/* Not empty if the ServiceMonitor has a login, and the servers accept it with TLS. */}}
{{- define "goddard.scrapesWithTLS" -}}
{{- $mode := ternary .Values.tls.mode (get (.Values.config | default dict) "tls.server.mode") (not (empty .Values.tls.secretName)) }}
{{- if and (.Values.serviceMonitor).loginSecretName (ne (toString $mode) "disabled") (not (include "goddard.tlsNeedsCertificate" .)) }}true{{ end }}
{{- end }}

{{/* Not empty if the values choose an Ingress or a ServiceMonitor whose logins arrive without TLS. */}}
{{- define "goddard.hasPlainLogins" -}}
{{- $ingress := .Values.ingress | default dict }}
{{- $monitor := .Values.serviceMonitor | default dict }}
{{- $plainIngress := and (eq (toString $ingress.enabled) "true") (not $ingress.tls) }}
{{- $plainMonitor := and (eq (toString $monitor.enabled) "true") $monitor.loginSecretName (not $monitor.tlsConfig) (include "goddard.tlsNeedsCertificate" .) }}
{{- if and (or $plainIngress $plainMonitor) (not (include "goddard.enforcesTLS" .)) }}true{{ end }}
{{- end }}

{{/* The name servers, separated by the argument "by". */}}
{{- define "goddard.servers" -}}
{{- $servers := list -}}
{{- range $i := until (int .Values.replicas) -}}
{{- $servers = append $servers (printf "%s-%d.%s.%s.svc:9876" (include "goddard.fullname" $) $i (include "goddard.fullname" $) $.Release.Namespace) -}}
{{- end -}}
{{- join .by $servers -}}
{{- end }}

{{/* The environment for the cluster key and for TLS, as a map. Commands in a pod get the options to reach its server. */}}
{{- define "goddard.security" -}}
{{- with .Values.clusterKey }}
{{- if .secretName }}
GODDARD_CLUSTER_KEY_FILE: /etc/goddard-key/{{ .secretKey }}
GODDARD_CLUSTER_KEY_OPTIONAL: {{ .optional }}
{{- if and (include "goddard.hasPlainLogins" $) (not (hasKey ($.Values.config | default dict) "tls.server.allowPlainLogins")) }}
GODDARD_TLS_SERVER_ALLOW_PLAIN_LOGINS: true
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.tls }}
{{- $asks := ne .clientAuth "none" }}
{{- if and $asks (not (and .secretName .hasCA)) }}
{{- fail "tls.clientAuth needs a tls.secretName with ca.crt" }}
{{- end }}
{{- if .secretName }}
GODDARD_TLS_SERVER_MODE: {{ .mode }}
GODDARD_TLS_SERVER_CERT_PATH: /etc/goddard-tls/tls.crt
GODDARD_TLS_SERVER_KEY_PATH: /etc/goddard-tls/tls.key
{{- if or (eq .mode "enforcing") (hasKey $.Values.config "tls.enable") }}
GODDARD_TLS_CLIENT_AUTH_SERVER: true
{{- if .hasCA }}
GODDARD_TLS_CLIENT_TRUST_CERT_PATH: /etc/goddard-tls/ca.crt
{{- end }}
{{- end }}
{{- if $asks }}
GODDARD_TLS_SERVER_NEED_CLIENT_AUTH: {{ .clientAuth }}
GODDARD_TLS_SERVER_AUTH_CLIENT: true
GODDARD_TLS_SERVER_TRUST_CERT_PATH: /etc/goddard-tls/ca.crt
GODDARD_TLS_SERVER_USER_FROM: {{ .userFrom }}
{{- end }}
{{- if eq .mode "enforcing" }}
GODDARD_TLS_CERT_FILE: /etc/goddard-tls/tls.crt
GODDARD_TLS_KEY_FILE: /etc/goddard-tls/tls.key
GODDARD_TLS_SERVER_NAME: {{ include "goddard.fullname" $ }}.{{ $.Release.Namespace }}.svc
{{- if .hasCA }}
GODDARD_TLS_CA_FILE: /etc/goddard-tls/ca.crt
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The value of --auth, or "" for off. YAML reads on and off as booleans, and --set reads them as texts. After helm upgrade
--reuse-values, the value is missing if the release is from a chart without access control.
*/}}
{{- define "goddard.auth" -}}
{{- $modes := dict "true" "on" "on" "on" "log" "log" "false" "" "off" "" }}
{{- $given := toString .Values.auth }}
{{- if kindIs "invalid" .Values.auth }}
{{- $given = ternary "false" "" .Release.IsUpgrade }}
{{- end }}
{{- if not $given }}
{{- fail "choose about access control: set auth=true with clusterKey.secretName, a Secret that has the cluster key, or auth=false to let every pod read and delete everything" }}
{{- end }}
{{- if not (hasKey $modes $given) }}
{{- fail "auth: want true, false or log" }}
{{- end }}
{{- if hasKey .Values.config "auth" }}
{{- fail "config.auth is no setting: use the value auth" }}
{{- end }}
{{- get $modes $given }}
{{- end }}

{{/* The environment for access control and backups, as a map. After helm upgrade --reuse-values, these values may be missing. */}}
{{- define "goddard.operations" -}}
{{- with include "goddard.auth" . }}
{{- $firstKey := ($.Values.firstKey).secretName }}
{{- if and (or (gt (int $.Values.replicas) 1) (not $firstKey)) (not $.Values.clusterKey.secretName) }}
{{- fail "auth needs clusterKey.secretName, a Secret with the key by which servers and commands authenticate" }}
{{- end }}
GODDARD_AUTH: {{ quote . }}
{{- if eq (toString $.Values.publicMetrics) "true" }}
GODDARD_PUBLIC_METRICS: true
{{- end }}
{{- if $firstKey }}
GODDARD_FIRST_KEY_FILE: /etc/goddard-first-key/{{ $.Values.firstKey.secretKey | default "key" }}
{{- end }}
{{- else }}
{{- $own := false }}
{{- range .Values.extraEnv }}
{{- $own = or $own (eq (toString .name) "GODDARD_AUTH") }}
{{- end }}
{{- if not $own }}
GODDARD_AUTH: "off"
{{- end }}
{{- end }}
{{- with .Values.backup }}
{{- if .url }}
GODDARD_BACKUP_URL: {{ quote .url }}
GODDARD_BACKUP_INTERVAL: {{ include "goddard.number" (list "backup.interval, in milliseconds" (.interval | default 86400000)) }}
GODDARD_BACKUP_KEEP: {{ include "goddard.number" (list "backup.keep" (.keep | default 0)) }}
{{- if (.key).secretName }}
GODDARD_BACKUP_KEY_FILE: /etc/goddard-backup-key/{{ .key.secretKey | default "key" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The environment of a mirror, as a map. */}}
{{- define "goddard.mirror" -}}
{{- if (.Values.mirror).nameServers }}
{{- $key := .Values.mirror.clusterKey | default dict }}
{{- $tls := .Values.mirror.tls | default dict }}
GODDARD_MIRROR: {{ join "," .Values.mirror.nameServers | quote }}
{{- if $key.secretName }}
GODDARD_MIRROR_KEY_FILE: /etc/goddard-mirror-key/{{ $key.secretKey | default "key" }}
{{- end }}
{{- if or $tls.enabled $tls.caSecretName $tls.certSecretName $tls.serverName }}
{{- if $key.secretName }}
{{- fail "mirror.clusterKey excludes mirror.tls: connections with a cluster key have their own TLS" }}
{{- end }}
GODDARD_MIRROR_TLS: true
{{- end }}
{{- if $tls.caSecretName }}
GODDARD_MIRROR_TLS_CA: /etc/goddard-mirror-ca/ca.crt
{{- end }}
{{- if $tls.certSecretName }}
GODDARD_MIRROR_TLS_CERT: /etc/goddard-mirror-cert/tls.crt
GODDARD_MIRROR_TLS_KEY: /etc/goddard-mirror-cert/tls.key
{{- end }}
{{- with $tls.serverName }}
GODDARD_MIRROR_TLS_SERVER_NAME: {{ quote . }}
{{- end }}
{{- else if or ((.Values.mirror).clusterKey).secretName ((.Values.mirror).credentials).secretName }}
{{- fail "the Secrets in mirror need mirror.nameServers, the name servers of the source" }}
{{- end }}
{{- end }}

{{/* A whole number in quotes, without an exponent. The argument is a list of name and value. */}}
{{- define "goddard.number" -}}
{{- $text := last . | toJson | trimAll "\"" }}
{{- if not (regexMatch "^[0-9]+$" $text) }}
{{- fail (printf "%s: want a whole number" (first .)) }}
{{- end }}
{{- quote $text }}
{{- end }}

{{/* The Secrets that are mounted at /etc/goddard-NAME, by NAME. */}}
{{- define "goddard.keySecrets" -}}
{{- with (.Values.firstKey).secretName }}
first-key: {{ quote . }}
{{- end }}
{{- with (.Values.oidc).secretName }}
oidc: {{ quote . }}
{{- end }}
{{- with (.Values.oidc).caSecretName }}
oidc-ca: {{ quote . }}
{{- end }}
{{- with ((.Values.backup).key).secretName }}
backup-key: {{ quote . }}
{{- end }}
{{- with ((.Values.mirror).clusterKey).secretName }}
mirror-key: {{ quote . }}
{{- end }}
{{- with ((.Values.mirror).tls).caSecretName }}
mirror-ca: {{ quote . }}
{{- end }}
{{- with ((.Values.mirror).tls).certSecretName }}
mirror-cert: {{ quote . }}
{{- end }}
{{- end }}

{{- define "goddard.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "goddard.fullname" $ }}{{ end }}{{ end }}
{{- end }}

{{/* The ports that the servers always use, separated by spaces. */}}
{{- define "goddard.ownPorts" -}}
8080 8081 9876
{{- range $group := until (int .Values.replicas) }}
{{- range list 10909 10911 10912 }} {{ add . (mul 10 $group) }}{{ end }}
{{- end }}
{{- end }}

{{- define "goddard.kafkaPort" -}}
{{- $port := int (.Values.kafka.port | default 9092) }}
{{- if has (toString $port) (include "goddard.ownPorts" . | splitList " ") }}
{{- fail (printf "kafka.port: the servers use %d themselves. Choose another port" $port) }}
{{- else if gt $port 65535 }}
{{- fail (printf "kafka.port: %d is above 65535. Choose a lower port" $port) }}
{{- end }}
{{- $port }}
{{- end }}

{{- define "goddard.listenerPort" -}}
{{- $port := int (.Values.listener.port | default 9880) }}
{{- $taken := include "goddard.ownPorts" . | splitList " " }}
{{- if (.Values.kafka).enabled }}
{{- $taken = append $taken (include "goddard.kafkaPort" .) }}
{{- end }}
{{- range $i := until (int (add1 (.Values.listener.groupPorts | default 0))) }}
{{- $used := int (add $port (mul 10 $i)) }}
{{- $name := eq $i 0 | ternary "listener.port" "listener.port with listener.groupPorts" }}
{{- if has (toString $used) $taken }}
{{- fail (printf "%s: the servers use %d themselves. Choose another listener.port" $name $used) }}
{{- else if gt $used 65535 }}
{{- fail (printf "%s: %d is above 65535. Choose a lower listener.port" $name $used) }}
{{- end }}
{{- end }}
{{- $port }}
{{- end }}

{{/* The address that the listener advertises. */}}
{{- define "goddard.listenerAddress" -}}
{{- .Values.listener.advertise | default (printf "%s-clients.%s.svc:%s" (include "goddard.fullname" .) .Release.Namespace (include "goddard.listenerPort" .)) }}
{{- end }}

{{/* The path of the readiness probe. With a Service for clients or an Ingress, this probe decides which pods get clients. */}}
{{- define "goddard.readinessPath" -}}
{{- $path := "/readyz" }}
{{- if or (.Values.listener).enabled (.Values.kafka).enabled (eq (toString (.Values.ingress).enabled) "true") }}
{{- $path = (.Values.listener).healthPath | default "/servingz" }}
{{- end }}
{{- if not (has $path (list "/readyz" "/servingz")) }}
{{- fail "listener.healthPath must be /servingz or /readyz" }}
{{- end }}
{{- $path }}
{{- end }}

{{/*
image.tag as text, or "". YAML reads 1.10 as the number 1.1, and 2.0 as 2, before the chart sees the value. So the only
numbers that are accepted are whole ones that are too large for a major version, such as build numbers.
*/}}
{{- define "goddard.tag" -}}
{{- $tag := .Values.image.tag }}
{{- if not (kindIs "float64" $tag) }}
{{- $tag | default "" }}
{{- else if and (eq $tag (floor $tag)) (ge $tag 10.0) }}
{{- int64 $tag }}
{{- else }}
{{- fail (printf "image.tag was read as the number %v, which may lack zeros at its end. Put the tag in quotes" $tag) }}
{{- end }}
{{- end }}
