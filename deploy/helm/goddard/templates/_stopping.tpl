{{/*
These templates keep Kubernetes from stopping a server that the cluster needs, see docs/operate/kubernetes.md.
After helm upgrade --reuse-values, the values under stopGuard may be missing.
*/}}

{{/* Not empty if the pods get the preStop hook. */}}
{{- define "goddard.hasStopGuard" -}}
{{- $enabled := ne (toString (.Values.stopGuard).enabled) "false" }}
{{- if and $enabled (gt (int .Values.replicas) 1) }}true{{ end }}
{{- end }}

{{/* The longest time for which the hook waits. */}}
{{- define "goddard.maxWaitSeconds" -}}
{{- include "goddard.seconds" (list "stopGuard.maxWaitSeconds" (.Values.stopGuard).maxWaitSeconds) | int | default 86400 }}
{{- end }}

{{/* The time that the hooks give a stopped pod to return, if all other pods are being deleted. */}}
{{- define "goddard.allStopWaitSeconds" -}}
{{- include "goddard.seconds" (list "stopGuard.allStopWaitSeconds" (.Values.stopGuard).allStopWaitSeconds) | int | default 900 }}
{{- end }}

{{/*
The time from SIGTERM to SIGKILL: the longer of the server's two waits for clients, 25 s in which a master may wait for
its successor, and 34 s to finish requests and save.
*/}}
{{- define "goddard.stopSeconds" -}}
{{- $drain := include "goddard.longestSetting" (list . "drainTimeSeconds") }}
{{- $routes := include "goddard.longestSetting" (list . "shutdownWaitTimeSeconds") | add1 }}
{{- max 31 $drain $routes | add 25 34 }}
{{- end }}

{{/* The most seconds that config, extraArgs or extraEnv give a setting. The argument is a list of context and key. */}}
{{- define "goddard.longestSetting" -}}
{{- $values := (first .).Values }}
{{- $key := last . }}
{{- $given := list (get ($values.config | default dict) $key) }}
{{- range $values.extraArgs }}
{{- $setting := toString . | trimPrefix "--set=" }}
{{- if hasPrefix (print $key "=") $setting }}{{ $given = append $given (trimPrefix (print $key "=") $setting) }}{{ end }}
{{- end }}
{{- range $values.extraEnv }}
{{- if eq (toString .name) (snakecase $key | upper | print "GODDARD_") }}{{ $given = append $given (.value | default "$(elsewhere)") }}{{ end }}
{{- end }}
{{- $longest := 0 }}
{{- range $given }}
{{- /* A value that only the kubelet can resolve counts as the highest that the server accepts. */}}
{{- $value := contains "$(" (toString .) | ternary 3600 . }}
{{- $longest = include "goddard.seconds" (list $key $value) | max $longest }}
{{- end }}
{{- $longest }}
{{- end }}

{{/* Not empty if a rollout would stop a pod of a cluster that has no hook. Pods from stopGuard.enabled=false have none. */}}
{{- define "goddard.stopsUnguarded" -}}
{{- if le (int .Values.replicas) 1 }}
{{- else if not (include "goddard.hasStopGuard" .) }}true
{{- else if and .Release.IsUpgrade (ne (toString (.Values.stopGuard).checkUpgrade) "false") }}
{{- range $i := until (int .Values.replicas) }}
{{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "goddard.fullname" $) $i) }}
{{- range .spec.containers }}
{{- if and (eq .name "goddard") (not (.lifecycle).preStop) }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if a pod is ready, and is not being deleted. The argument is the pod, or an empty map. */}}
{{- define "goddard.isReady" -}}
{{- if not (.metadata).deletionTimestamp }}
{{- range (.status).conditions }}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Fails an upgrade that would stop a server too many. The argument is a list of the context and the checksum of the new
pod template.

A StatefulSet with podManagementPolicy Parallel restarts its last pod without a look at the other pods, and ignores the
disruption budget. OrderedReady is no way out: the first pod becomes ready only when a majority of the pods runs.
*/}}
{{- define "goddard.checkUpgrade" -}}
{{- $checksum := last . }}
{{- $root := first . }}
{{- include "goddard.checkName" $root }}
{{- $name := include "goddard.fullname" $root }}
{{- if and $root.Release.IsUpgrade (ne (toString ($root.Values.stopGuard).checkUpgrade) "false") }}
{{- with lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name }}
{{- $before := int .spec.replicas }}
{{- $after := int $root.Values.replicas }}
{{- $staying := list }}
{{- $down := list }}
{{- $leaving := list }}
{{- range $i := until $before }}
{{- $pod := printf "%s-%d" $name $i }}
{{- $ready := include "goddard.isReady" (lookup "v1" "Pod" $root.Release.Namespace $pod) }}
{{- if lt $i $after }}
{{- $staying = append $staying $pod }}
{{- if not $ready }}{{ $down = append $down $pod }}{{ end }}
{{- else if $ready }}
{{- $leaving = append $leaving $pod }}
{{- end }}
{{- end }}
{{- $override := "To upgrade anyway, set stopGuard.checkUpgrade=false. See docs/operate/kubernetes.md" }}

{{- /* Without a placement, "cluster remove" needs a stopped server. So one pod may go before its removal. */}}
{{- $placed := and (int $root.Values.groupReplicas) (not ($root.Values.mirror).nameServers) }}
{{- $mayLeave := and (not $placed) (not $down) (eq (sub $before $after) 1) (ge $after 2) }}
{{- if and $leaving $staying (not $mayLeave) }}
{{- $remedy := "Remove each of them with 'goddard cluster remove' first" }}
{{- if not $placed }}
{{- $remedy = "Lower replicas by one while all pods are ready, and then run 'goddard cluster remove'" }}
{{- end }}
{{- fail (printf "replicas=%d would stop servers that are still in the cluster: %s. %s. %s" $after (join ", " $leaving) $remedy $override) }}
{{- end }}

{{- /* A rollout begins with the last pod. If that pod is down already, the rollout stops no running server for now. */}}
{{- $restarts := ne $checksum (dig "metadata" "annotations" "checksum/pod" "" .) }}
{{- $onlyLast := and (eq (len $down) 1) (eq (last $down) (last $staying)) }}
{{- if and $restarts $down (not $onlyLast) (lt (len $down) (len $staying)) }}
{{- fail (printf "this upgrade restarts the pods, but these are not ready: %s. Another stop could end the quorum. Wait until they are ready. %s" (join ", " $down) $override) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
