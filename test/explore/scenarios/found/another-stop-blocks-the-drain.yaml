# An administrator's STOP REPLICA waits for a backup lock, and blocks the promotion.
environment: {version: mariadb, servers: 3, chain: true, server_defaults: true, delay: 1ms, nodes: 3, no_data_dir: true, policy: 'anti_flap: 0s'}
steps:
  - lock replica2
  - interrupt-clone replica2
  - downtime replica1
  - switchover-to replica1
  - and settle
  - lock replica2
  - and lose-relay-log replica1
  - power-off primary for 3s
