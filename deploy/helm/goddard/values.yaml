image:
  repository: goddard
  tag: "" # in quotes. Default: appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Objects are named after the release. If a parent chart uses that name too, set one of these before the installation.
fullnameOverride: "" # replaces RELEASE in all names
nameOverride: "" # makes it RELEASE-VALUE

# One address for all clients: the Service RELEASE-clients, before the pods that are ready. Turn it on for a new release. Without it,
# RocketMQ's clients need 30 to 100 s to leave a failed server. See docs/operate/kubernetes.md#one-address-for-clients.
listener:
  enabled: false
  advertise: "" # HOST:PORT that clients connect to, such as localhost:9880 for kubectl port-forward. Default: the Service
  port: 9880
  groupPorts: 0 # further ports for old clients and mqadmin, one for each broker group: port + 10, + 20 and so on
  # The readiness probe with a listener, kafka or an Ingress. /servingz keeps consumers, commands and the console working when all disks are full.
  healthPath: "" # /servingz or /readyz. Default: /servingz
  service:
    type: ClusterIP # NodePort and LoadBalancer need advertise. Turn on auth and tls first
    nodePort: 0
    annotations: {}
    loadBalancerSourceRanges: []
    externalTrafficPolicy: "" # Local keeps the addresses of clients, for rights and the audit log

# The endpoint for Kafka's clients. They start at the Service RELEASE-kafka, before the pods that are ready.
# With TLS, the certificate also needs the name RELEASE-kafka.NAMESPACE.svc, or the host of advertise.
kafka:
  enabled: false
  # HOST:PORT that leads to that Service. All of Kafka's clients then use it, also those inside the Kubernetes cluster.
  advertise: "" # default: each pod's own name, which only clients inside resolve
  port: 9092
  service:
    type: ClusterIP # NodePort and LoadBalancer need advertise. Turn on auth and tls first
    nodePort: 0
    annotations: {}
    loadBalancerSourceRanges: []
    externalTrafficPolicy: "" # Local keeps the addresses of clients, for rights and the audit log

# Servers. With 3, the cluster continues if one fails. 1 is for tests. docs/operate/kubernetes.md has the steps to change the number.
replicas: 3

# Servers that store each broker group, see docs/operate/cluster-changes.md. 0: all. It applies when the cluster is created: an upgrade changes nothing.
groupReplicas: 3
# The field of a pod that names its rack, such as metadata.labels['topology.kubernetes.io/zone'] if your pods have this label. "": none.
rackField: spec.nodeName
# Spreads the pods evenly over zones. ScheduleAnyway: if possible. DoNotSchedule: a pod waits otherwise. "": zones do not matter.
zoneSpread: ScheduleAnyway

# Keeps rollouts, node drains and scale-downs from stopping a server that the cluster needs. See docs/operate/kubernetes.md.
stopGuard:
  enabled: true # a pod that is deleted keeps running until "goddard cluster may-stop" agrees
  maxWaitSeconds: 86400 # after this time, the pod stops anyway
  allStopWaitSeconds: 900 # if all pods are deleted, the time that a stopped pod has to return before the others stop, too
  checkUpgrade: true # helm upgrade fails if it would stop a server while another pod is not ready

storage: 50Gi # of each server. docs/operate/kubernetes.md has the steps to grow it
storageClass: "" # default: that of the Kubernetes cluster

# A server divides limits.memory among caches and clients. Without that limit, add --memory to extraArgs: it would count on the whole node.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}

# Settings, with the keys of docs/reference/configuration.md, such as fileReservedTime: "168".
config: {}

# The key that keeps other machines out of the cluster, from a Secret that you create. See docs/start/production.md#kubernetes.
clusterKey:
  secretName: "" # default: no key
  secretKey: key # its entry in the Secret
  optional: false # true while a running cluster gets a key

# Access control. You must choose: true, false to let every pod read and delete everything, or log to serve everybody and log who would
# be refused. true and log need clusterKey; for a single server, firstKey is enough.
auth: ""
# The secret key that the user admin gets at the first start, from a Secret that you create. A later change of the Secret has no effect.
# Without it, the key is generated, and commands in a pod use the cluster key.
firstKey:
  secretName: ""
  secretKey: key

# Single sign-on to the console with OpenID Connect, see docs/operate/single-sign-on.md. It is off while all values are empty.
oidc:
  issuer: "" # the URL of the provider
  clientID: ""
  consoleURL: "" # at which browsers open the console
  secretName: "" # a Secret that you create, with the entries client-secret and session-key
  caSecretName: "" # a Secret with ca.crt. Default: the public authorities
  rolesClaim: "" # default: groups
  admins: [] # the values of the roles claim that give this role
  operators: []
  viewers: []
  namespaceRoles: [] # roles within one namespace, such as "test:operator=team-a"
  nameClaim: "" # default: preferred_username
  scopes: [] # in addition to openid. Default: profile and email
  audience: "" # of bearer tokens. Default: clientID
  sessionTime: "" # default: 8h
  trustAddresses: false # accept email addresses and phone numbers that the provider has not verified

# Scheduled backups, see docs/operate/backup.md.
backup:
  url: "" # s3://BUCKET/PREFIX?endpoint=https://HOST, or file:///DIRECTORY on one of extraVolumes that all pods share. Default: no backups
  interval: 86400000 # milliseconds
  keep: 7 # 0: all
  key: # encrypts the secret keys of users. Without it they are left out
    secretName: ""
    secretKey: key

# Makes a new release the mirror of another cluster, see docs/operate/mirror.md. Each server has all groups, whatever groupReplicas says.
mirror:
  nameServers: [] # HOST:PORT, of the source. Default: no mirror
  clusterKey: # of a Goddard source. It replaces tls
    secretName: ""
    secretKey: key
  credentials: # of an administrator of the source
    secretName: "" # its entries become variables: GODDARD_MIRROR_ACCESS_KEY and GODDARD_MIRROR_SECRET_KEY
  tls:
    enabled: false # each of the next three values enables it, too
    caSecretName: "" # a Secret with ca.crt. Default: the public authorities
    certSecretName: "" # a Secret with tls.crt and tls.key, if the source asks for a certificate
    serverName: "" # in the certificates of the source. Default: the host of each address

# Credentials for backups and tiered storage.
s3:
  secretName: "" # its entries become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY

serviceAccount:
  create: false
  name: "" # default: that of the release with create, otherwise the default account of the namespace
  annotations: {} # such as eks.amazonaws.com/role-arn, instead of s3.secretName

# TLS with a Secret of the type kubernetes.io/tls, as cert-manager makes it. Servers use a renewed certificate without a restart.
tls:
  secretName: "" # default: TLS is optional, with a generated certificate
  mode: enforcing # or permissive
  hasCA: true # the Secret has ca.crt. Without it, servers verify each other with the public authorities
  clientAuth: none # optional or require: clients have certificates that ca.crt has signed
  userFrom: none # commonName, dnsName or email: that name in the certificate of a client is its user

# With auth=true, /metrics needs the name and secret key of a viewer. true serves it to everybody, also through the Ingress.
publicMetrics: false
# Annotations with which Prometheus finds the pods.
prometheusAnnotations: true
# A ServiceMonitor for the Prometheus Operator, which must be installed.
serviceMonitor:
  enabled: false
  loginSecretName: "" # with auth=true: a Secret that you create, with the entries username and password of a viewer
  labels: {} # by which your Prometheus selects its monitors
  interval: "" # such as 30s. Default: that of Prometheus
  scrapeTimeout: ""
  relabelings: []
  metricRelabelings: []
  tlsConfig: {} # default: verify the servers with ca.crt of tls.secretName. Without that Secret, a login is only encrypted

# An Ingress for the web console. It also leads to /metrics.
ingress:
  enabled: false
  className: ""
  annotations: {}
  hosts: [] # such as [{host: mq.example.com}]. Each may have paths. Default: [{path: /, pathType: Prefix}]
  tls: [] # as in the specification of an Ingress. Without it, the servers accept passwords in plain text

podAnnotations: {}
podLabels: {}
priorityClassName: ""
# In the next three values, each key replaces the default for that key, and "" removes it. See templates/_defaults.tpl.
affinity: {} # default: the pods prefer different nodes
podSecurityContext: {} # default: user and group 65532
securityContext: {} # of the container. Default: no privileges, and a read-only root file system
nodeSelector: {}
tolerations: []

extraArgs: [] # of goddard server
# As in the specification of a pod.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
