# mariadb-operator/mariadb-operator#1616: after a change of the primary, the replicas ask for a
# position that the new one has purged, and stop with error 1236. One replica uses current_pos.
environment: {version: mariadb, policy: 'anti_flap: 0s'}
steps:
  - sql db2 STOP SLAVE; CHANGE MASTER TO MASTER_USE_GTID=current_pos; START SLAVE
  - purge-logs servers
  - expect-switchover db1
  - purge-logs servers
  - expect-switchover db2
  - purge-logs servers
  - expect-switchover db0
  - idle
  - kill primary
  - expect-writes
  - repair db0
  - expect-replica db0
  - expect-no-loss
  - expect-same-rows replicas
