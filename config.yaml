# yaml-language-server: $schema=config.schema.json
#
# This file shows every key of Remora's configuration. `remora init` writes a short file to start
# with. docs/reference/configuration.md is generated from these comments.
#
# Each value is the default, unless it is marked "Required" or "Example". Leave out what you do not
# change. Remora rejects unknown keys. Write durations as 250ms, 10s, 5m or 2h. Write each secret as
# {file: PATH} or {env: NAME}, never as the value itself.
#
# `clusters`, `policy` and `mode` initialise a new fleet. Change them with `remora config apply`.
# Check a file with `remora config check FILE`.

# This is the name of this node in `nodes`. It can contain letters, digits, - and _. By default it
# is the host name without its domain, so that all nodes can use the same file.
node: node1 # Example

# These are the first voters. Use three or five, because the fleet works while a majority of them is
# running. With two ProxySQL nodes, add a witness on a third host.
nodes: # Required
  # This is the name of the voter.
  - name: node1 # Required
    # The other nodes reach its Raft port at this host:port.
    raft: 10.0.0.11:3031 # Required
    # The other nodes reach its API at this host:port.
    api: 10.0.0.11:3030 # Required
    # Set this for a node without ProxySQL. A witness votes and monitors the servers.
    witness: false
  - {name: node2, raft: 10.0.0.12:3031, api: 10.0.0.12:3030}
  - {name: node3, raft: 10.0.0.13:3031, api: 10.0.0.13:3030}

# A node with an empty data_dir joins the fleet of the members whose APIs have these addresses. Then
# `nodes` needs only this node. Without addresses, the nodes in `nodes` start a new fleet. See
# docs/operate/sidecars.md.
join: []

# A `voter` monitors the servers and can become the leader. An `agent` only manages its ProxySQL.
# See docs/optional/agents.md.
role: voter
# These keys apply only to an agent. An agent needs `join`, but neither `nodes` nor `secret`.
agent:
  # An agent needs an API token with the role `agent`.
  # token: {file: /etc/remora/agent-token} # Example
  # This PEM file contains the output of `remora secret ca --any-host`. It is required unless all
  # voters are on loopback.
  ca: ""
  # The proxy serves the clusters that match these shell patterns. Without patterns, it serves all.
  clusters: []
  # While no leader is reachable, the servers can confirm the routes for this long.
  confirm_for: 1h
  # On SIGTERM, the agent drains and fences its proxy and leaves the fleet.
  leave_on_stop: true
  # After proxysql.drain_time, the agent may take this long to leave. Under `remora proxy
  # supervise`, clients get two thirds of this time to end their transactions.
  leave_timeout: 15s

# The sidecars authenticate each other with this secret. Create it once with `remora secret new
# FILE`, and copy it to every node. A sidecar that listens beyond loopback needs `secret` or `tls`.
secret: {file: /etc/remora/secret} # Example
# Instead of `secret`, the sidecars can use your own certificates.
tls:
  # This PEM file contains the authority that has signed the certificates of all nodes.
  # ca: /etc/remora/ca.pem # Example
  # This PEM file contains a certificate that names only this node or its host.
  # cert: /etc/remora/node.pem # Example
  # This PEM file contains the key of that certificate.
  # key: /etc/remora/node.key # Example
# While you change `secret` or `tls`, the sidecars can also accept the old method. Set `until` and
# one of the other keys. See docs/operate/security.md#replace-the-secret.
accept_old:
  # The old method is accepted until this time, which is at most 31 days ahead.
  # until: 2027-01-31T18:00:00Z # Example
  # Set this if the fleet had neither a secret nor certificates.
  # plain: true # Example
  # This is the old secret.
  # secret: {file: /etc/remora/secret.old} # Example
  # These are the old certificates.
  # tls: {ca: /etc/remora/ca.old, cert: /etc/remora/node.old, key: /etc/remora/key.old} # Example

# The node stores its Raft log, its vote and its last routes in this directory. With ":memory:",
# which is only for tests, nothing survives a restart.
data_dir: /var/lib/remora # Required

# These keys configure the HTTP API and the web UI.
api:
  # The API listens on this address. By default it is the `api` of this node in `nodes`.
  listen: 10.0.0.11:3030 # Example
  # This token has the role `admin`. Use the same one on all nodes. By default there is none.
  token: {env: REMORA_TOKEN} # Example
  # These tokens are valid from the first start, so that nobody has to run `remora token create`.
  # Each needs 32 random characters. Use the same ones on all voters. To revoke one, change it and
  # restart the voters; `remora token` does not know them. By default there are none.
  role_tokens:
    # This token is for monitoring.
    read: {}
    # This token is for agents.
    agent: {}
    # This token is for the hooks of database pods.
    drain: {}
  # The API also accepts these host names, such as that of a load balancer. It rejects unknown
  # names.
  hosts: []
  # orchestrator's API below /api is `off`, `read_only` or `read_write`. See
  # docs/start/from-orchestrator.md.
  orchestrator: "off"
  # Remora can trust a reverse proxy that authenticates users. See docs/operate/security.md.
  proxy_login:
    # This header contains the name of the user, for example X-Forwarded-User.
    header: ""
    # The proxy connects from these addresses or networks. Every process there can name any user.
    from: []
    # These users have the role `admin`. "*" means every user.
    admin: []
    # These users have the role `operate`.
    operate: []
    # These users have the role `read`.
    read: []

# Prometheus can scrape /metrics. See docs/operate/monitoring.md.
metrics:
  # The metrics include those of each database server. Turn this off in a large fleet to get fewer
  # time series.
  servers: true

# On a slow network, set each of the three times to at least ten round trips.
raft:
  # Raft listens on this address. By default it is the `raft` of this node in `nodes`.
  listen: 10.0.0.11:3031 # Example
  # A follower that hears no leader for this long starts an election. A leader that reaches no
  # majority for this long steps down.
  election_timeout: 300ms

# A sidecar lets its ProxySQL route writes only while it has a lease. The leader renews the lease.
# Without a leader, the database servers confirm the last route. Change these times on one node at a
# time.
lease:
  # A sidecar reports to the leader at this interval.
  report_interval: 200ms
  # The lease lasts this long without an answer of the leader. The value is at least four
  # such intervals, more than twice raft.election_timeout, and at most 10m. If a sidecar is silent,
  # a failover waits for ttl + fence_time. Without a leader, the servers must answer within half of
  # ttl.
  ttl: 2s
  # After its lease has expired, a sidecar may take this long to stop writes. The value is at most
  # 10m.
  fence_time: 500ms
  # The sidecar writes its lease to this absolute path, for `remora watchdog`. The default is
  # $REMORA_LEASE_FILE, which the systemd units set to /run/remora/lease, or a file in data_dir.
  file: ""

# These keys say how Remora logs in to the database servers. docs/reference/privileges.md has the
# GRANT statements.
mysql:
  # Remora monitors and changes the servers with this account.
  user: remora
  # This is the password of that account. By default there is none.
  password: {env: REMORA_MYSQL_PASSWORD} # Example
  # Replicas log in to their source with this account. By default there is none. Replicas then keep
  # their account, and Remora cannot make an old primary a replica.
  replication_user: repl # Example
  # This is the password of the replication account. By default there is none.
  replication_password: {env: REMORA_REPLICATION_PASSWORD} # Example
  # A cluster can name other accounts in `account`. Each entry has the four keys above.
  accounts: # Example
    shop:
      user: remora_shop
      password: {env: REMORA_MYSQL_PASSWORD}
      replication_user: repl_shop
      replication_password: {env: REMORA_REPLICATION_PASSWORD}
  # These keys encrypt Remora's own connections to the servers.
  tls:
    # The mode is `off`, `preferred` (if the server has TLS), `required` (without verification) or
    # `verify`.
    mode: preferred
    # This PEM file verifies the servers. By default, the authorities of the system do.
    # ca: /etc/remora/ca.pem # Example
    # This PEM file contains the client certificate of Remora's account.
    # cert: /etc/remora/client-cert.pem # Example
    # This PEM file contains the key of that certificate.
    # key: /etc/remora/client-key.pem # Example
    # The certificates must contain this name. By default it is the host of each address.
    # server_name: db.example.org # Example
  # This PEM file contains the public keys or certificates of the servers. MySQL needs it unless the
  # mode is `verify`. Otherwise Remora cannot log in after a server has restarted.
  public_keys: ""
  # TLS between a replica and its source is `off`, `on` or `verify`. This applies only to a server
  # without its own setting, such as an old primary. With `off`, it still gets the TLS options of
  # the replicas.
  replication_tls: "off"
  # These PEM files are on the database servers, with the same paths on each. They replace those
  # of the replicas.
  replication_tls_files:
    # This file verifies the source. `replication_tls: verify` requires it.
    ca: ""
    # This file contains the client certificate of the replication account.
    cert: ""
    # This file contains the key of that certificate.
    key: ""
  # Remora never kills the sessions of these users, such as that of a backup.
  keep_sessions_of: []
  # If Remora does not know which scheduled events ran on the old primary, `true` enables all of
  # them on the new one, and `false` none. Known events continue, with the exceptions in
  # docs/reference/privileges.md.
  enable_events: false

# Remora finds servers through their sources and replicas.
discovery:
  # A server that Remora has found becomes a member if it matches one of these networks or shell
  # patterns, such as "10.0.4.0/24" or "db-*.example.org". An empty list admits every server until
  # Remora manages the cluster, and none after that.
  # Only matching servers and the seeds in this file get passwords, so list all your servers.
  allow: []

# The sidecars of a large fleet divide the monitoring. Use the same values on all nodes.
sharding:
  # With fewer servers than this, every sidecar monitors all of them.
  min_servers: 100

# These keys describe the ProxySQL of this node. A witness does not need them.
proxysql:
  # The admin interface has this host:port.
  admin: 127.0.0.1:6032 # Required
  # Remora logs in as this user. ProxySQL accepts `admin` only from its own host.
  user: admin
  # This is the password of that user. By default there is none.
  password: {env: REMORA_PROXYSQL_PASSWORD} # Example
  # One admin statement may take this long.
  timeout: 1s
  # The proxy of a draining node stays open for this long after /health/ready has begun to fail.
  drain_time: 10s
  # An admin interface with admin-ssl_enabled needs these keys.
  tls:
    # The mode is `off`, `required` (without verification) or `verify`.
    mode: "off"
    # This PEM file verifies ProxySQL. Without it, the authorities of the system do.
    ca: ""
    # This PEM file contains a client certificate, if ProxySQL requires one.
    cert: ""
    # This PEM file contains the key of that certificate.
    key: ""
    # The certificate must contain this name. By default it is the host in `admin`.
    server_name: ""
  # These users of ProxySQL are stateless: outside of a transaction, their statements read nothing
  # that an earlier one has left, such as LAST_INSERT_ID() or ROW_COUNT(). Their sessions then pass
  # a switchover without a disconnect. A wrong entry can give wrong results at any time. By default
  # there are none. See docs/reference/proxysql.md#stateless-users.
  # stateless_users: [app] # Example
  # Remora keeps a query rule for each user that counts the statements which are not stateless.
  query_rule: true
  # Remora compares the users and the query rules of all proxies. These keys declare the differences
  # that you intend. See docs/operate/proxies.md.
  compare:
    # This proxy is compared only with those that have the same group, such as one application's.
    group: ""
    # The users that match these shell patterns may be extra, missing or different on this proxy.
    # local_users: [backup, "debug_*"] # Example
    # The query rules with these IDs may be extra, missing or different on this proxy.
    # local_rules: [900] # Example
    # The users that match these shell patterns never write, so they need not reach the primary.
    # read_only_users: [reporting] # Example
  # If the admin interface does not answer, Remora tries these methods in order to stop writes. By
  # default there are none, and a failover waits until ProxySQL answers or has ended.
  fencing: # Example
    # `stop` kills ProxySQL. `filter` rejects its packets to the servers with nft. `hook` runs your
    # command.
    - method: stop # Required
      # The method `stop` reads the process ID from this file, unless it has a command.
      pid_file: /var/lib/proxysql/proxysql.pid # Example
      # The method may take this long, by default 200ms. All timeouts together are at most half of
      # lease.fence_time.
      timeout: 100ms # Example
    - method: filter
      # The method `filter` rejects the packets of this user. No other program may run as this user.
      user: proxysql # Example
      timeout: 50ms
    - method: hook
      # The methods `hook` and `stop` run this command. The exit code 0 must mean that ProxySQL
      # routes nothing.
      command: [/usr/local/bin/cut-off-proxysql] # Example
      timeout: 100ms

# These are the fleets of other sites by name. See docs/optional/standby.md.
sites: # Example
  west:
    # These are the API addresses of its voters.
    api: [node1.west:3030, node2.west:3030, node3.west:3030]
    # This is a token of that fleet with the role `site`.
    token: {env: REMORA_SITE_TOKEN}
    # This file has the output of `remora secret ca` there.
    ca: /etc/remora/site-ca.pem

# Hooks and `clone` name these commands, which Remora runs with /bin/sh. See docs/optional/hooks.md.
commands: # Example
  may-fail-over: /usr/local/bin/may-fail-over {failureClusterAlias} {failedHost}
  page: "/usr/local/bin/page 'primary of {failureClusterAlias}: {successorHost}'"

# The sidecar logs to stderr.
log:
  # The level is `debug`, `info`, `warn` or `error`.
  level: info
  # The format is `text` or `json`.
  format: text

# The leader publishes the routes to each of these Consul clusters. By default there is none. See
# docs/optional/consul.md.
consul: # Example
  # Messages use this name. By default it is the first address.
  - name: east # Example
    # Remora tries these agents in turn. An address is host:port, or begins with http://, https://
    # or unix://. Name at least two, because otherwise one broken agent stops the updates.
    addresses: [127.0.0.1:8500, 10.0.0.12:8500] # Required
    # The keys are in this folder. The default is that of orchestrator.
    prefix: mysql/master
    # Remora and its templates use this data center. By default it is that of the agent.
    datacenter: ""
    # Remora and its templates use this namespace of Consul Enterprise.
    namespace: ""
    # Remora and its templates use this partition of Consul Enterprise.
    partition: ""
    # Remora sends this ACL token. By default it is anonymous.
    token: {env: REMORA_CONSUL_TOKEN} # Example
    # These keys apply to addresses with https.
    tls:
      # This PEM file verifies Consul. By default, the authorities of the system do.
      # ca: /etc/remora/consul-ca.pem # Example
      # This PEM file contains a client certificate.
      # cert: /etc/remora/consul-cert.pem # Example
      # This PEM file contains the key of that certificate.
      # key: /etc/remora/consul-key.pem # Example
      # The certificate must contain this name. By default it is the host of the address.
      # server_name: server.dc1.consul # Example
      # With `true`, Remora accepts any certificate. Then anybody can pretend to be Consul.
      insecure: false
    # One request may take this long. The value is at least 50ms.
    timeout: 2s
    # One blocking query lasts this long. Remora notices a frozen Consul after wait + timeout.
    wait: 10s
    # With `true`, Remora publishes each route as the service mysql-CLUSTER, with the tags primary
    # and replica. See docs/optional/consul.md#services-and-dns.
    services: false

# These ZooKeeper ensembles get the same keys. By default there is none. See
# docs/optional/consul.md#without-proxysql.
zookeeper: # Example
  # Messages use this name. By default it is the first address.
  - name: west # Example
    # The servers of the ensemble have these addresses.
    addresses: [10.0.0.21:2181, 10.0.0.22:2181] # Required
    # The znodes are below this path.
    prefix: mysql/master
    # Remora authenticates as this user with the scheme digest. Then only this user can change the
    # znodes that Remora creates.
    user: ""
    # This is the password of that user.
    password: {}
    # One request may take this long.
    timeout: 2s

# This node renders these files from Consul, such as HAProxy's configuration. By default there are
# none.
templates: # Example
  # The template is a file, embedded:haproxy.cfg.ctmpl or embedded:proxysql.cnf.ctmpl.
  - source: embedded:haproxy.cfg.ctmpl # Required
    # The result is written to this absolute path.
    destination: /etc/haproxy/haproxy.cfg # Required
    # The file gets this mode. By default an existing file keeps its mode, and a new one gets 0600.
    permissions: "0640" # Example
    # This command checks the new file before it replaces the old one.
    check: [haproxy, -c, -f, "{file}"] # Example
    # This command runs after the file was replaced.
    reload: [systemctl, reload, haproxy] # Example
    # The reload may take this long.
    reload_timeout: 10s
    # The template and both commands get these variables. Do not put secrets here.
    env: {REMORA_HAPROXY_PORTS: "main=6446/6447"} # Example
    # Through this socket, Remora switches HAProxy faster than with a reload.
    haproxy_socket: /run/haproxy-master.sock # Example
    # The data comes from the entry in `consul` with this name. By default it is the first one.
    consul: east # Example

# The leader sends events to these receivers. By default there are none. See
# docs/optional/hooks.md#events.
webhooks: # Example
  # Messages and metrics use this name.
  - name: oncall # Required
    # Events are posted to this address. Set either `url` or `url_from`.
    url: https://alerts.example.com/remora # Example
    # This secret contains the address, for receivers such as Slack.
    url_from: {}
    # The receiver gets only these kinds of events. By default it gets all.
    kinds: [finding_appeared, recovery_started, recovery_ended] # Example
    # The receiver gets only the clusters that match these shell patterns. By default it gets all.
    clusters: ["orders-*"] # Example
    # The receiver gets only findings of this priority or a more urgent one. With 0, it gets all.
    priority: 1 # Example
    # With `true`, the receiver gets only changes that people have made.
    audit: false
    # This file contains a Go template for the body. By default the body is the event as JSON.
    template: ""
    # Each request has these headers. Do not put secrets here.
    headers: {X-Team: dba} # Example
    # This secret is sent in the header `Authorization: Bearer …`.
    token: {}
    # This secret signs the body in the header Remora-Signature.
    signing_secret: {}
    # One request may take this long.
    timeout: 5s
    # This PEM file verifies the receiver. Without it, the authorities of the system do.
    ca: ""

# This is the policy of every cluster. `clusters.NAME.policy` overrides single values.
policy:
  # Shorter times find a failure earlier, but cause false alarms on slow networks.
  detection:
    # A sidecar probes each server at this interval.
    interval: 250ms
    # One probe may take this long.
    timeout: 500ms
    # A sidecar reports a server as down after this many timeouts in a row, or after one refused
    # connection.
    failure_threshold: 2
    # Remora does not use older observations as evidence. The value is at least interval + timeout.
    max_age: 1s
    # An idle primary sends a replication heartbeat to its replicas at this interval.
    heartbeat_period: 500ms
    # A replica has lost its source after it has missed this many heartbeats. The value is at least
    # 1.
    missed_heartbeats: 2
  # Remora measures commits and lag with the table remora.heartbeat. See
  # docs/reference/privileges.md#heartbeats.
  heartbeat:
    # The leader commits a row on the primary at this interval. With 0s, commits are not measured.
    interval: 1s
    # Remora replaces a primary that confirms no commit for this long, unless a lock or the load
    # explains that. A failover that can lose transactions waits at least 30s. With 0s, there is
    # none.
    failover_after: 10s
    # This SELECT returns the lag of a replica in seconds. Without it, the heartbeats show the lag.
    lag_query: ""
  # With `automatic`, Remora replaces a dead primary. With `manual`, writes fail until somebody runs
  # `remora failover`.
  failover: automatic
  # Within this time, Remora starts no second automatic failover that could lose transactions, and
  # no fourth one. `remora recovery ack` and a switchover end this time.
  anti_flap: 10m
  # The leader runs a preflight of a failover at this interval (at least 5s), and after each change.
  preflight_interval: 1m
  # If lag would make a failover stop writes for longer than this, Remora reports
  # FailoverWouldBeSlow. It still fails over.
  max_failover_time: 10s
  # Each entry accepts one risk that `remora doctor` reports. `clusters.NAME.policy.exceptions`
  # describes the keys. See docs/internals/guarantees.md#conditions.
  exceptions: []
  # These rules give properties to single servers. `clusters.NAME.policy.servers` describes their
  # keys.
  servers: []
  # Each of these SELECT statements reads one property from each server. See
  # docs/operate/configure.md#tags-and-promotion-rules.
  queries:
    # This query returns the data center.
    data_center: ""
    # This query returns the region.
    region: ""
    # This query returns the promotion rule.
    promotion: ""
    # This query returns another name of the server.
    alias: ""
  # These keys say whether a new primary may be in another place. The values are `forbid`,
  # `last_resort` (only if no other server can be promoted) and `allow`.
  data_center:
    # This value applies to another data center.
    cross: last_resort
    # This value applies to another region.
    cross_region: forbid
  # These keys say how lag affects the choice of a new primary.
  lag:
    # A replica that needs longer to apply its relay log is a candidate only if all replicas do.
    # Until its speed is measured, its lag counts.
    max: 10s
    # If all replicas have more lag, `wait` and `promote` both promote the best one when it has
    # caught up, however long that takes. `fail` promotes none.
    if_all_lagging: wait
    # A failover waits this long for a server with missing transactions, or for a slow candidate
    # before it tries another one. Writes fail meanwhile.
    wait: 1m
  # With `semi_sync`, replicas acknowledge each commit, and Remora refuses a failover that could
  # lose one. With `async`, a failover can lose transactions that no replica has received. A cluster
  # that exists keeps its value if a file omits this key.
  durability: semi_sync
  # Under `semi_sync`, this many replicas must acknowledge a commit. MariaDB always uses 1. Remora
  # raises it if the primary of a new cluster waits for more. It is also kept if a file omits it.
  wait_count: 1
  # These keys apply only with `durability: semi_sync`.
  semi_sync:
    # Remora configures semi-sync on all servers. With `false`, it does so only when their roles
    # change, and `blocked: degrade` has no effect.
    manage: true
    # After this time a commit continues without an acknowledgement, and can be lost.
    timeout: infinite
    # If too few replicas acknowledge, `wait` lets writes wait. With `degrade`, the primary works
    # alone: its commits exist only once, and Remora does not replace it until a replica has them.
    blocked: wait
    # With `degrade`, writes first wait this long. For a replica that runs, they wait at least 5 s.
    degrade_after: 2s
  # Before Remora promotes or moves a server, `strict` compares all transactions, `last_executed`
  # only the last position, and `declarative` nothing. The last two can lose data without a notice.
  gtid: strict
  # If a replica has transactions that the primary never had, `refuse` does not promote it.
  # `tolerate` promotes it, although other replicas can then stop or differ. On MySQL, `inject`
  # refuses, and commits empty transactions with the same GTIDs on the primary.
  errant: refuse
  # A replica that lacks a table of the primary is promoted last, unless the table matches one of
  # these shell patterns. Clients do not find such a table after a failover.
  optional_tables: [scratch.*, shop.import_cache] # Example
  # If an old primary returns, `auto` makes it a replica. For that, it reverts only transactions
  # that change no data, or that no client saw succeed. `manual` only sets it read-only. `clone`
  # works like `auto`, but replaces all data of a server that has diverged in any other way, is
  # empty, or needs binary logs that the primary has purged.
  # With `manual`, a site also waits for `remora site rejoin` before it reverts transactions.
  rejoin: auto
  # These keys say how Remora replaces all data of a server.
  clone:
    # This name in `commands` does it. Without a name, Remora uses MySQL's CLONE. MariaDB needs a
    # command.
    command: ""
    # A clone may take this long.
    timeout: 2h
  # These keys say what Remora repairs by itself. With `false` or `leave`, it only reports the
  # finding.
  repair:
    # Remora sets a writable replica read-only.
    writable_replica: true
    # Remora moves a replica with a wrong source to the primary, if the primary has all its data.
    wrong_source: true
    # Remora moves the replicas of a dead intermediate primary.
    orphans: true
    # Remora restarts replication after a temporary error or a lost connection.
    broken_replication: true
    # Remora sets detection.heartbeat_period on the replicas. Each of them reconnects once.
    heartbeat_period: true
    # If somebody has stopped replication, `leave` does nothing, and `start` starts it again.
    stopped: leave
    # With `start`, Remora first waits this long.
    grace: 1m
    # Remora makes a read-only primary writable `never`, only if it has `restarted`, or `always`.
    read_only_primary: restarted
    # Remora saves transactions that the primary does not have as SQL files in data_dir.
    save_errant: true
    # If the primary replicates from its own replica, `leave` does nothing, and `break` ends that
    # replication.
    ring: leave
    # Remora waits this long after the first attempt, and twice as long after each further one.
    # After five attempts in ten minutes, it reports RepairFailing.
    backoff: 2s
  # These keys limit a planned change of the primary.
  switchover:
    # Writes may be paused for this long. Then Remora restores the old primary.
    timeout: 10s
    # A lagging target may catch up for this long while clients still write. Remora gives up earlier
    # if its progress is too slow for that.
    catch_up_timeout: 5m
    # Writes are paused only when the new primary needs at most this long to apply its relay log.
    max_lag: 1s
    # Let the proxies slow down writes while the target catches up, as `--throttle` does. Statements
    # then wait for up to 2 s.
    throttle: false
    # Running transactions may continue for this long before Remora kills them. The value is less
    # than `timeout`.
    grace_period: 2s
  # These keys say which servers get reads.
  readers:
    # A replica with more lag or more configured delay gets no reads until its lag is half of this.
    max_lag: 30s
    # The primary gets reads `never`, as a `fallback` if no replica can serve them, or `always`.
    writer: fallback
  # Hooks run your own commands. Each list has entries like those of
  # `clusters.NAME.policy.hooks.before_failover`. See docs/optional/hooks.md.
  hooks:
    # Remora kills a hook after this time, unless the hook has its own timeout. The value is at most
    # 10m.
    timeout: 10s
    # After a hook has stopped an automatic failover, Remora waits this long before it tries again.
    retry: 10s
    # These hooks run when Remora has detected a failure.
    on_detection: []
    # These hooks run before a failover, and can stop it.
    before_failover: []
    # These hooks run after a successful failover.
    after_failover: []
    # These hooks run before a switchover, and can stop it.
    before_switchover: []
    # These hooks run after a successful switchover.
    after_switchover: []
    # These hooks run after a recovery has failed.
    on_failure: []
    # These hooks run before Remora moves the replicas of a dead intermediate primary.
    before_intermediate: []
    # These hooks run after it has moved them.
    after_intermediate: []

# With `observe`, Remora only monitors new clusters until you run `remora cluster manage`. With
# `manage`, it controls them as soon as they pass the checks of that command. See
# docs/operate/configure.md#observe-a-cluster.
mode: manage

# These are the replication clusters by name. A node that joins a fleet does not need them.
clusters: # Required
  main:
    # This overrides `mode` for one cluster.
    mode: manage # Example
    # These are some servers of the cluster. Others become members as `discovery.allow` describes.
    seeds: [10.0.1.21:3306, 10.0.1.22:3306, 10.0.1.23:3306] # Required
    # The cluster uses the entry with this name in mysql.accounts. By default it uses the accounts
    # in `mysql`.
    account: ""
    # These are servers outside of the cluster from which its primary replicates, now or after a
    # site switch. See docs/optional/standby.md.
    upstream:
      # Each of these servers can be the source. Discovery stops there.
      addresses: []
      # A `standby` follows the upstream and is read-only. The upstream of an `active` cluster is
      # its standby. A `writable` cluster follows the upstream and also accepts writes. Leave the
      # value as it is after a site switch.
      role: ""
      # The replication account of this entry in mysql.accounts logs in to the upstream. With `site`
      # it is optional, and the default is that of the cluster.
      account: ""
      # This entry of `sites` is the fleet that manages the upstream. Leave it out if there is none.
      site: ""
      # Only `remora site join` sets this. The fleet then stores what `sites` would contain.
      paired: false
      # The proxies of a standby send writes to these ProxySQLs of the active site. Without any,
      # they refuse writes.
      forward_to: []
    # Only Remora may change these hostgroups of ProxySQL. Leave them out if clients use no
    # ProxySQL; see docs/optional/consul.md#without-proxysql.
    hostgroups:
      # This hostgroup contains the primary.
      writer: 10 # Example
      # This hostgroup contains the servers that get reads.
      reader: 20 # Example
      # With `true`, Remora removes other settings that change these hostgroups. See
      # docs/reference/proxysql.md#conflicts.
      remove_conflicts: false
    # These values override those of `policy` for one cluster.
    policy: # Example
      durability: semi_sync
      # If several of these rules match a server, the last one wins for each key.
      servers: # Example
        # The rule applies to servers whose host or host:port matches this shell pattern.
        - match: "10.0.1.*" # Example
          # The servers are in this data center.
          data_center: east # Example
          # The servers are in this region.
          region: home # Example
        # The rule applies to servers with this tag, which is NAME or NAME=VALUE.
        - tag: role=backup # Example
          # The promotion rule is `must`, `prefer`, `neutral`, `prefer_not` or `must_not`. By
          # default it is `neutral`.
          promotion: must_not # Example
        - match: "10.0.1.21:3306"
          # Commands and hooks can use this name for the server.
          alias: db1 # Example
          # The server gets this share of the reads. By default it keeps its weight in ProxySQL.
          weight: 4 # Example
        - match: "10.0.1.99:*"
          # The servers are not part of this cluster, and Remora never contacts them.
          ignore: true # Example
      # These exceptions apply in addition to those of `policy`.
      exceptions: # Example
        # This is the code of the condition that is not met.
        - condition: table_engine # Required
          # This shell pattern names the table, account, hostgroup, server or node.
          name: "shop.cache_*" # Required
      hooks:
        before_failover:
          # The hook runs the entry with this name in `commands`.
          - command: may-fail-over # Required
            # This overrides hooks.timeout for one hook.
            timeout: 3s # Example
            # With `true`, the recovery continues if the hook fails.
            may_fail: false
        after_failover:
          - {command: page, timeout: 30s}
