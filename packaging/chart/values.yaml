# The guide is docs/start/kubernetes.md.

# Names of objects begin with the name of the release, or with this. Choose it at the installation.
fullnameOverride: ""
# This replaces "remora" in the label app.kubernetes.io/name. Choose it at the installation.
nameOverride: ""
# All objects and pods get these.
commonLabels: {}
commonAnnotations: {}

global:
  # This replaces the registry of both images, such as "registry.example.org/mirror".
  imageRegistry: ""

# The pods get no token of this account, because Remora does not use the API of Kubernetes.
serviceAccount:
  create: true
  # The default is the name of the release, or "default" without `create`.
  name: ""
  annotations: {}

# This is the configuration of the voters; see docs/reference/configuration.md. The chart sets the
# nodes, the listeners, data_dir, the certificates, the tokens and the two passwords.
config:
  # A new cluster is only observed until you run `remora cluster manage`. With `manage`, Remora
  # manages it as soon as it passes the checks of that command.
  mode: observe
  # At least one cluster is required. See examples/kubernetes/values.yaml.
  clusters: {}
  mysql: {user: remora, replication_user: repl}
  log: {format: json}

# These Secrets must exist. Each key is the name of a database account, with its password as value.
accounts:
  # It has config.mysql.user and replication_user. The voters see all of its keys in
  # /etc/remora-secrets/accounts, so `config` can refer to further secrets there.
  votersSecret: remora-accounts
  # It has proxies.config.mysql.user and proxysql.users. The proxies see only these keys.
  proxiesSecret: remora-accounts
  # The proxies also get these keys, for other accounts or client certificates in proxies.config.
  proxiesKeys: []

credentials:
  # Helm generates the certificates and the tokens once. With `helm template` or Argo CD, create
  # these Secrets beforehand as the guide says, and turn this off.
  generate: true

# Voters and proxies get these files in /etc/remora, such as keys.pem for config.mysql.public_keys.
# They are not secret.
files: {}

image:
  repository: ghcr.io/remora-ha/remora
  # The default is the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
# All pods get these entries in /etc/hosts.
hostAliases: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

voters:
  # Use 3, 5 or 7. A later change needs the steps in the guide.
  replicas: 3
  # Turn this off only for a trial: the failure of one node could then prevent a failover.
  onePerNode: true
  # Saved transactions take up to 2 GiB. Kubernetes does not let you change these two values.
  storage: 4Gi
  storageClass: ""
  # Do not limit the CPU, because a throttled voter misses reports.
  resources:
    requests: {cpu: 250m, memory: 128Mi}
    limits: {memory: 512Mi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  # By default, the pods prefer different zones and nodes.
  topologySpreadConstraints: []
  priorityClassName: ""
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  # This is only for "Recover a fleet" in the guide.
  recover: ""

proxies:
  # Use 0 if all proxies run in the pods of applications.
  replicas: 3
  # This is the configuration of the agents. They inherit lease, log, mysql.tls and
  # mysql.public_keys from the voters.
  config:
    mysql: {user: remora_agent}
  # A proxy that stops waits this long for the service to stop sending it connections.
  drainSeconds: 5
  # It uses the rest of this time, if necessary, to wait for transactions and to leave the fleet.
  terminationGracePeriodSeconds: 60
  # This also accepts nodePort, clusterIP, externalIPs, loadBalancerClass, loadBalancerIP,
  # loadBalancerSourceRanges, externalTrafficPolicy, internalTrafficPolicy, trafficDistribution,
  # sessionAffinity, ipFamilies and ipFamilyPolicy.
  service:
    type: ClusterIP
    port: 3306
    labels: {}
    annotations: {}
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  # By default, the pods prefer different zones and nodes.
  topologySpreadConstraints: []
  priorityClassName: ""
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

proxysql:
  image:
    repository: proxysql/proxysql
    tag: 3.0.14
    pullPolicy: IfNotPresent
  metrics:
    # ProxySQL then serves /metrics on port 6070, without a login. serviceMonitor scrapes it.
    enabled: false
  # These are mysql_variables without the prefix "mysql-". Add server_version of your servers.
  variables:
    monitor_enabled: false
    connect_timeout_server_max: 20000
    # ProxySQL would otherwise use the old address of a database pod for up to five minutes.
    monitor_local_dns_cache_ttl: 2000
    monitor_local_dns_cache_refresh_interval: 1000
  # These are rows of mysql_users, such as {username: app, default_hostgroup: 10}.
  users: []
  # These are rows of mysql_query_rules. Each needs a rule_id and `active: 1`.
  queryRules: []

networkPolicy:
  # Only voters reach Raft's port. This needs a network plugin that enforces NetworkPolicies.
  raft: true
  # With this, the other ports are closed too. The API accepts the pods of the release, and pods in
  # its namespace with the label remora-client=RELEASE.
  enabled: false
  # These peers can also use Remora's API and metrics, such as agents and Prometheus.
  apiFrom: []
  # These peers can read ProxySQL's metrics, which need no password.
  metricsFrom: []
  # These peers can use the proxies. The default is all pods of the namespace.
  mysqlFrom: [{podSelector: {}}]

# This needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  # A PrometheusRule contains the alerts of docs/operate/monitoring.md.
  alerts: true
  # Your Prometheus may select these objects by labels.
  labels: {}

# cert-manager issues and renews the certificates of the voters. Choose this at the installation.
certManager:
  enabled: false
  # The issuer must fill in ca.crt. Use one only for this fleet: whoever gets a certificate with the
  # name of a voter controls all clusters. An example is {name: remora-ca, kind: Issuer}.
  issuerRef: {}
