apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "goddard.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # servers find each other before they are ready
  selector: {{- include "goddard.labels" . | nindent 4 }}
  ports:
    - {name: nameserver, port: 9876}
    - {name: broker, port: 10911}
    - {name: replication, port: 10912}
    - {name: http, port: 8080}
    - {name: grpc, port: 8081}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "goddard.labels" . | nindent 4 }}
data:
  goddard.conf: |
    {{- range $key, $value := .Values.config }}
    {{ $key }}={{ kindIs "string" $value | ternary $value (toJson $value) }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "goddard.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "goddard.labels" . | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "goddard.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # the first start needs all servers
  selector:
    matchLabels: {{- include "goddard.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "goddard.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ toJson .Values.config | sha256sum }}
        {{- if .Values.prometheusAnnotations }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        {{- if and .Values.tls.secretName (eq .Values.tls.mode "enforcing") }}
        prometheus.io/scheme: https
        {{- end }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with include "goddard.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "goddard.labels" . | nindent 20 }}
      {{- with .Values.zoneSpread }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ . }}
          labelSelector:
            matchLabels: {{- include "goddard.labels" $ | nindent 14 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: goddard
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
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
              value: $(POD).{{ .Release.Name }}.{{ .Release.Namespace }}.svc
            {{- if gt (int .Values.replicas) 1 }}
            - name: GODDARD_JOIN
              value: {{ include "goddard.servers" (merge (dict "by" ",") .) | quote }}
            {{- with and (not (.Values.mirror).nameServers) .Values.groupReplicas }}
            - name: GODDARD_REPLICAS
              value: {{ int . | quote }}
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
            - name: GODDARD_CONFIG
              value: /etc/goddard/goddard.conf
            {{- range $name, $value := print (include "goddard.security" .) (include "goddard.operations" .) (include "goddard.mirror" .) | fromYaml }}
            - name: {{ $name }}
              value: {{ $value | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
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
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            failureThreshold: 6
          {{- $readiness := include "goddard.readinessPath" . }}
          {{- if ne $readiness "/readyz" }}
          # A rollout still waits until the replicas of a restarted server are in sync. The threshold is a week, so that a long copy is not cut short.
          startupProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            failureThreshold: 120960
          {{- end }}
          readinessProbe:
            httpGet: {path: {{ $readiness }}, port: http}
            periodSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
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
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage }}}}
