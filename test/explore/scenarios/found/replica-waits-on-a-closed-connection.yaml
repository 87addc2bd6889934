# The primary closes the replication connection. The replica does not notice, and keeps waiting.
environment: {version: mariadb, servers: 2, server_defaults: true, dns: true, nodes: 3, proxysql: usual, policy: 'anti_flap: 0s'}
steps:
  - fill-disk sidecars
  - and stop follower
  - release for 3s
  - kill primary for 12s
  - and settle
  - repair servers
  - follow-advice
  - and stop follower
  - purge-logs primary
  - reject primary
