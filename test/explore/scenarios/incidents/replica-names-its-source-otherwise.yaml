# The source of a replica was recognized by its name alone, so the replica was not promoted.
environment: {servers: 2, delay: 1ms} # only a lab with a network has the name
steps:
  - >-
    sql db1 STOP REPLICA; /*M! CHANGE MASTER TO MASTER_HOST='db0.lab.test' */
    /*!80023 CHANGE REPLICATION SOURCE TO SOURCE_HOST='db0.lab.test' */; START REPLICA
  - expect-replica db1
  - expect-healthy
  - kill sidecar1 # so that no process remembers the last reading of the primary
  - and kill db0
  - and repair sidecar1
  - expect-writes
