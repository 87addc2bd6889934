# A sidecar that wins elections but cannot commit is no leader. Seed 480075.
environment: {version: mysql-8.4, replica_version: mysql-9, servers: 3, semi_sync: true, server_defaults: true, nodes: 3}
steps:
  - change-policy for 1s
  - release for 1s
  - and settle
  - repair servers
  - follow-advice
  - change-policy for 1s
  - and fill-disk sidecars
  - reset-logs primary
  - freeze sidecars for 12s
  - and close-proxy leader for 3s
  - and kill primary
