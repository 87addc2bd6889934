# Only the replica with an errant transaction can be promoted.
environment: {version: mariadb, servers: 3, nodes: 3}
steps:
  - sql replica1 SET GLOBAL gtid_strict_mode=0
  - write-directly replica1
  - wait 3s
  - kill replica2
  - kill primary
