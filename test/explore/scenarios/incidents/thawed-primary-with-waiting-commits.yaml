# The primary freezes while commits wait for an acknowledgement, and no replica has received them.
# No proxy may send it a write when it continues. It rejoins only after these commits are saved.
environment: {semi_sync: true, nodes: 3, appliers: 4}
steps:
  - stop-receiver replicas
  - >-
    expect-sql db0 SELECT COUNT(*) > 0 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO lab.writes%'
    AND TIME > 1
  - and freeze db0
  - and repair db1,db2
  - expect-writes
  - expect-unrouted db0
  - and repair db0
  - expect-rejoin db0
  - expect-saved
  - expect-no-loss
