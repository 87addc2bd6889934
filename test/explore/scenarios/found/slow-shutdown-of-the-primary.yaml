# The status contradicts the clients during a shutdown. Found with seed 457032.
environment: {version: mysql-9, servers: 3, server_defaults: true, dns: true, delay: 30ms, nodes: 3, proxysql: usual}
steps:
  - stop-receiver replicas
  - and release for 12s
  - kill primary for 6s
  - and settle
  - repair servers
  - follow-advice
  - and stop primary for 3s
