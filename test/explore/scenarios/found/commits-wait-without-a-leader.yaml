# Without a leader, the status said that clients can write while commits waited. Seed 471026.
environment: {version: mysql-9, servers: 4, chain: true, semi_sync: true, appliers: 4, nodes: 1, policy: 'anti_flap: 0s'}
steps:
  - kill proxy1 for 6s
  - fill-disk sidecars
  - isolate replica1
  - isolate primary
  - and settle
  - repair servers
  - follow-advice
  - restart-with replica1 --binlog-ignore-db=lab
  - lock-table replica1
  - wait 1s
  - stop-receiver replica2
