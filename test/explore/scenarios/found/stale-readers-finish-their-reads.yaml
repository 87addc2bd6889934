# Both replicas stop with an error. Their running reads must end normally. Seed 479053.
environment: {version: mariadb, servers: 3, appliers: 4, delay: 30ms, nodes: 3}
steps:
  - flush replicas
  - and large-transaction
  - lock-table replica1
  - wait 1s
  - stop-receiver replica2
  - and freeze primary for 1s
