{{/* Warnings about the values, one a line. They are no errors, because earlier charts have accepted these values. */}}
{{- define "goddard.warnings" -}}
{{- include "goddard.unknownValues" (list "" .Values (include "goddard.knownValues" . | fromYaml)) }}
{{- range $key := list "listener" "kafka" }}
{{- $values := get $.Values $key | default dict }}
{{- $type := ($values.service).type | default "ClusterIP" }}
{{- if and $values.enabled (ne $type "ClusterIP") }}
{{- if not (include "goddard.enforcesTLS" $) }}
The {{ $type }} Service of {{ $key }} accepts connections without TLS. Set tls.secretName, with tls.mode=enforcing.
{{- end }}
{{- if ne (include "goddard.auth" $) "on" }}
The {{ $type }} Service of {{ $key }} has no access control, so everybody who reaches it can read and delete all data. Set auth=true.
{{- end }}
{{- end }}
{{- end }}
{{- if and (eq (toString (.Values.ingress).enabled) "true") (not .Values.ingress.tls) }}
The Ingress has no certificate, so passwords may cross the network as plain text. Set ingress.tls, unless a load balancer provides TLS.
{{- end }}
{{- range $key, $port := dict "listenPort" "10911" "haListenPort" "10912" "grpcServerPort" "8081" }}
{{- if ne (get ($.Values.config | default dict) $key | default $port | toString) $port }}
config.{{ $key }} moves a port, but the Service of the chart expects port {{ $port }}. Remove the setting.
{{- end }}
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
With replicas=2, each restart of a pod ends the quorum of the controllers. Use 3 or more.
{{- end }}
{{- if and (gt (int .Values.replicas) 1) (eq (int .Values.groupReplicas) 1) }}
With groupReplicas=1, each restart of a pod stops its broker groups. Use 2 or more.
{{- end }}
{{- if and (include "goddard.hasStopGuard" .) (ne (include "goddard.readinessPath" .) "/readyz") (include "goddard.stopsUnguarded" .) }}
The old pods have no stop guard, so the new pods get a startup probe, which fails on a full disk. After this rollout, run helm upgrade once more to remove that probe.
{{- end }}
{{- if eq (toString (.Values.stopGuard).checkUpgrade) "false" }}
With stopGuard.checkUpgrade=false, helm upgrade does not check whether the pods are ready. Set it to true again.
{{- end }}
{{- end }}

{{/* A line for each unknown key. The argument is a list of the path so far, the values there, and the known keys. */}}
{{- define "goddard.unknownValues" -}}
{{- $path := index . 0 }}
{{- $known := index . 2 }}
{{- range $key, $value := index . 1 }}
{{- if not (hasKey $known $key) }}
The value {{ print $path $key | quote }} is unknown, and has no effect. Known here: {{ keys $known | sortAlpha | join ", " }}.
{{- else if and (kindIs "map" $value) (kindIs "map" (get $known $key)) }}
{{- include "goddard.unknownValues" (list (print $path $key ".") $value (get $known $key)) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The keys of values.yaml, which a template cannot read. A key without further keys may have any content. A parent chart
sets "enabled" and "global".
*/}}
{{- define "goddard.knownValues" -}}
image: {repository, tag, pullPolicy}
imagePullSecrets:
fullnameOverride:
nameOverride:
replicas:
groupReplicas:
rackField:
zoneSpread:
stopGuard: {enabled, maxWaitSeconds, allStopWaitSeconds, checkUpgrade}
storage:
storageClass:
resources: {requests, limits, claims}
config:
listener:
  enabled:
  advertise:
  port:
  groupPorts:
  healthPath:
  service: {type, nodePort, annotations, loadBalancerSourceRanges, externalTrafficPolicy}
kafka:
  enabled:
  advertise:
  port:
  service: {type, nodePort, annotations, loadBalancerSourceRanges, externalTrafficPolicy}
clusterKey: {secretName, secretKey, optional}
auth:
firstKey: {secretName, secretKey}
oidc:
backup: {url, interval, keep, key: {secretName, secretKey}}
mirror:
  nameServers:
  clusterKey: {secretName, secretKey}
  credentials: {secretName}
  tls: {enabled, caSecretName, certSecretName, serverName}
s3: {secretName}
serviceAccount: {create, name, annotations}
tls: {secretName, mode, hasCA, clientAuth, userFrom}
publicMetrics:
prometheusAnnotations:
serviceMonitor: {enabled, loginSecretName, labels, interval, scrapeTimeout, relabelings, metricRelabelings, tlsConfig}
ingress: {enabled, className, annotations, hosts, tls}
podAnnotations:
podLabels:
priorityClassName:
affinity:
podSecurityContext:
securityContext:
nodeSelector:
tolerations:
extraArgs:
extraEnv:
extraVolumes:
extraVolumeMounts:
enabled:
global:
{{- end }}
