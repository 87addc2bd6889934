# https://github.com/signal18/replication-manager/issues/259: the manager reaches no server for a
# while. The primary replicates from one of its replicas without GTID, and was set read-only when
# the network was back.
environment: {version: mariadb, nodes: 3, policy: "failover: manual"}
steps:
  - replicate db0 db1
  - sql db0 STOP SLAVE; CHANGE MASTER TO MASTER_USE_GTID=no; START SLAVE
  - expect-finding db0 RingOfPrimaries
  - cut-from-nodes db0,db1,db2
  - restart sidecar1
  - wait 15s
  - repair db1,db2
  - wait 5s
  - expect-sql db0 SELECT NOT @@read_only
  - repair db0
  - expect-writes
  - expect-primary db0
  - expect-command events | exit code 0 | !set {db0} read-only
