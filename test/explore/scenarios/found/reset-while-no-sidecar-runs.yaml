# No sidecar sees RESET MASTER. The replicas skip new transactions, and a failover must not claim
# that nothing is lost. Seed 483081.
environment: {version: mariadb, servers: 3, semi_sync: true, nodes: 3, no_data_dir: true}
steps:
  - wait 3s
  - kill sidecars for 4s
  - reset-logs primary
  - wait 5s
  - expect-finding primary PrimaryHistoryShortened
  - power-off primary for 3s
  - settle
