# docs/KUBERNETES.md in the manual of Zajil explains the installation.

image:
  repository: zajil
  # Default: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Existing secret with the files of `zajil cluster init --shared`. A single node needs only
# secrets.key and operator.token.
keysSecret: zajil-keys

# Number of nodes. More than one need a database.
replicas: 1

database:
  # Servers of an existing ScyllaDB or Cassandra, as HOST:PORT. Without any, a single node keeps all
  # data on its volume. An upgrade cannot change from one to the other.
  contactPoints: []

# Settings of Zajil, such as `storage: {datacenter: dc1}`. `null` removes one.
settings: {}
# Settings from existing secrets, such as `storage: {password: {name: scylla, key: password}}`.
secretSettings: {}
# Existing secrets to mount, each at /etc/zajil/secrets/NAME.
mountedSecrets: []

# The volume of each node. An upgrade cannot change these values.
volume:
  # Default: 20Gi for a single node, 1Gi with a database.
  size: ""
  # Default: that of the Kubernetes cluster.
  storageClassName: ""

# Time limit for a node to finish its messages and hand over its shards. The grace period of the
# pod follows from it.
drainSeconds: 60
# Time limit for a single node to open its store, which includes replaying its log after a crash.
# Converting old data does not count. A node of a cluster may take any time to start.
startSeconds: 600
# Fields that replace those of the chart's probes, such as `livenessProbe: {failureThreshold: 12}`.
startupProbe: {}
livenessProbe: {}
readinessProbe: {}
# Runs the pods without a node, for `zajil restore`, `export` and `import`, or to stop a cluster.
maintenance: false
# Address of the API and of the operations port in the pod. For IPv6: "[::]".
listenAddress: 0.0.0.0

# No limit for CPU: a throttled node can lose its lease.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# `DoNotSchedule` lets a pod wait rather than spread unevenly over the hosts.
spreadOverHosts: ScheduleAnyway
# Further constraints, such as `[{topologyKey: topology.kubernetes.io/zone}]`. By default, each one
# selects the pods of the release, with `maxSkew: 1`, `ScheduleAnyway` and `nodeTaintsPolicy: Honor`.
# A constraint for kubernetes.io/hostname replaces `spreadOverHosts`.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# Existing service account. Its token is not mounted, because Zajil does not call Kubernetes.
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Service and ingress have only the port of the API.
service:
  type: ClusterIP
  annotations: {}
ingress:
  enabled: false
  # Recommended: publishes only /webhooks/cloud/ for Meta, and neither the APIs nor the console.
  callbacksOnly: false
  # Without `callbacksOnly`, https://HOST is also the default of `api.public_url`.
  host: ""
  className: ""
  # Existing secret with the certificate, unless the controller has its own.
  tlsSecret: ""
  annotations: {}

networkPolicy:
  enabled: true
  # Who may reach the operations port, as peers of a NetworkPolicy. Default: all pods.
  operationsFrom:
    - namespaceSelector: {}

# For the Prometheus Operator. `labels` are those by which your Prometheus selects objects.
serviceMonitor:
  enabled: false
  labels: {}
prometheusRule:
  enabled: false
  labels: {}
# A ConfigMap for the sidecar of Grafana.
dashboards:
  enabled: false
  labels: { grafana_dashboard: "1" }
