# Values that turn on every optional part of the chart.
replicas: 3
image: { repository: registry.example.com/zajil, tag: "1" }
imagePullSecrets: [{ name: registry }]
database: { contactPoints: ["db-1:9142", "db-2:9142"] }
settings:
  api: { max_connections: 1000000, trusted_proxies: 10.0.0.0/8 }
  console: { enabled: false }
  storage: { user: zajil, tls_ca: /etc/zajil/secrets/scylla-ca/ca.crt }
secretSettings:
  storage: { password: { name: scylla, key: password } }
mountedSecrets: [scylla-ca]
volume: { size: 2Gi, storageClassName: fast }
drainSeconds: 600
startupProbe: { periodSeconds: 5 }
livenessProbe: { tcpSocket: { port: api } }
readinessProbe: { failureThreshold: 1 }
listenAddress: "[::]"
spreadOverHosts: DoNotSchedule
topologySpreadConstraints: [{ topologyKey: topology.kubernetes.io/zone }]
nodeSelector: { pool: messaging }
tolerations: [{ key: messaging, operator: Exists }]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{ matchExpressions: [{ key: spot, operator: DoesNotExist }] }]
priorityClassName: high
serviceAccountName: messaging
podAnnotations: { team: messaging }
podLabels: { team: messaging }
service: { type: LoadBalancer, annotations: { team: messaging } }
ingress:
  enabled: true
  callbacksOnly: true
  host: zajil.example.com
  className: traefik
  tlsSecret: zajil-tls
  annotations: { team: messaging }
serviceMonitor: { enabled: true, labels: { release: prometheus } }
prometheusRule: { enabled: true, labels: { release: prometheus } }
dashboards: { enabled: true }
