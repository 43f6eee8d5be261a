{{/* The pod template of the StatefulSet. */}}
{{- define "goddard.pod" -}}
metadata:
  labels: {{- include "goddard.labelsWith" (list . "podLabels" .Values.podLabels) | nindent 4 }}
  annotations:
    checksum/config: {{ toJson .Values.config | sha256sum }}
    {{- if .Values.prometheusAnnotations }}
    prometheus.io/scrape: "true"
    prometheus.io/port: "8080"
    {{- if include "goddard.enforcesTLS" . }}
    prometheus.io/scheme: https
    {{- end }}
    {{- end }}
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with include "goddard.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- $guarded := include "goddard.hasStopGuard" . }}
  {{- $maxWait := include "goddard.maxWaitSeconds" . }}
  {{- $stopSeconds := include "goddard.stopSeconds" . }}
  terminationGracePeriodSeconds: {{ add $stopSeconds (ternary $maxWait 0 (not (empty $guarded))) }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  securityContext: {{- include "goddard.overridden" (list . "podSecurityContext") | nindent 4 }}
  affinity: {{- include "goddard.overridden" (list . "affinity") | nindent 4 }}
  {{- with .Values.zoneSpread }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ . }}
      labelSelector:
        matchLabels: {{- include "goddard.labels" $ | nindent 10 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: goddard
      image: "{{ .Values.image.repository }}:{{ include "goddard.tag" . | default .Chart.AppVersion }}"
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      {{- with .Values.extraArgs }}
      args: {{ prepend (toStrings .) "server" | toJson }}
      {{- end }}
      {{- with list (.Values.s3).secretName ((.Values.mirror).credentials).secretName | compact }}
      envFrom:
        {{- range . }}
        - secretRef: {name: {{ quote . }}}
        {{- end }}
      {{- end }}
      env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: GODDARD_ADVERTISE
          value: $(POD).{{ include "goddard.fullname" . }}.{{ .Release.Namespace }}.svc
        {{- if gt (int .Values.replicas) 1 }}
        - name: GODDARD_JOIN
          valueFrom: {configMapKeyRef: {name: {{ include "goddard.fullname" . }}, key: join}}
        {{- if not (.Values.mirror).nameServers }}
        - name: GODDARD_REPLICAS
          value: {{ int .Values.groupReplicas | quote }}
        {{- end }}
        {{- with .Values.rackField }}
        - name: GODDARD_RACK
          valueFrom: {fieldRef: {fieldPath: {{ quote . }}}}
        {{- end }}
        {{- end }}
        {{- if (.Values.listener).enabled }}
        - name: GODDARD_LISTENER
          value: "clients=:{{ include "goddard.listenerPort" . }},{{ include "goddard.listenerAddress" . }}{{ with int .Values.listener.groupPorts }},group-ports={{ . }}{{ end }}"
        {{- end }}
        {{- if (.Values.kafka).enabled }}
        - name: GODDARD_KAFKA_LISTEN
          value: ":{{ include "goddard.kafkaPort" . }}"
        {{- with .Values.kafka.advertise }}
        - name: GODDARD_KAFKA_ADVERTISE
          value: {{ quote . }}
        {{- end }}
        {{- end }}
        {{- if $guarded }}
        # This is --all-stop-wait of the hook.
        - name: GODDARD_ALL_STOP_WAIT
          value: {{ include "goddard.allStopWaitSeconds" . }}s
        {{- end }}
        - name: GODDARD_CONFIG
          value: /etc/goddard/goddard.conf
        {{- range $name, $value := print (include "goddard.security" .) (include "goddard.operations" .) (include "goddard.mirror" .) (include "goddard.oidc" .) | fromYaml }}
        - name: {{ $name }}
          value: {{ $value | quote }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: nameserver, containerPort: 9876}
        - {name: broker, containerPort: 10911}
        - {name: replication, containerPort: 10912}
        - {name: http, containerPort: 8080}
        - {name: grpc, containerPort: 8081}
        {{- if (.Values.listener).enabled }}
        - {name: clients, containerPort: {{ include "goddard.listenerPort" . }}}
        {{- end }}
        {{- if (.Values.kafka).enabled }}
        - {name: kafka, containerPort: {{ include "goddard.kafkaPort" . }}}
        {{- end }}
      securityContext: {{- include "goddard.overridden" (list . "securityContext") | nindent 8 }}
      {{- if $guarded }}
      # Kubernetes sends SIGTERM when this hook has ended, also if it has failed. The server then drains.
      lifecycle:
        preStop:
          exec:
            command:
              - /goddard
              - cluster
              - may-stop
              - --wait
              - --reserve
              - --unless-all-stop
              - --max-wait={{ $maxWait }}s
      {{- end }}
      livenessProbe:
        httpGet: {path: /healthz, port: http}
        periodSeconds: 10
        failureThreshold: 6
        terminationGracePeriodSeconds: {{ $stopSeconds }} # a server that hangs does not wait for the hook
      {{- $readiness := include "goddard.readinessPath" . }}
      {{- if and (ne $readiness "/readyz") (include "goddard.stopsUnguarded" .) }}
      # Without the hook, only this probe makes a rollout wait until the replicas of a restarted server are in sync.
      # The threshold is a week, so that a long copy is not cut short.
      startupProbe:
        httpGet: {path: /readyz, port: http}
        periodSeconds: 5
        failureThreshold: 120960
      {{- end }}
      readinessProbe:
        httpGet: {path: {{ $readiness }}, port: http}
        periodSeconds: 5
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /etc/goddard}
        {{- if .Values.clusterKey.secretName }}
        - {name: cluster-key, mountPath: /etc/goddard-key, readOnly: true}
        {{- end }}
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /etc/goddard-tls, readOnly: true}
        {{- end }}
        {{- range $name, $_ := include "goddard.keySecrets" . | fromYaml }}
        - {name: {{ $name }}, mountPath: /etc/goddard-{{ $name }}, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ include "goddard.fullname" . }}}
    {{- with .Values.clusterKey.secretName }}
    - name: cluster-key
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with .Values.tls.secretName }}
    - name: tls
      secret: {secretName: {{ quote . }}, defaultMode: 288}
    {{- end }}
    {{- range $name, $secret := include "goddard.keySecrets" . | fromYaml }}
    - name: {{ $name }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 288}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
