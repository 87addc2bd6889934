# Whenever clients cannot write, the status and its exit code show that. The status also says who
# must act.
environment: {semi_sync: true, nodes: 3}
steps:
  - expect-output status -v | exit code 0 | clients can write | 3 of 3 sidecars report
  - and sql db0 SET GLOBAL read_only=1
  - >-
    expect-output status -v | exit code 2 | NOBODY CAN WRITE | someone must have set it read-only | remora
    cluster set-writable main
  - and sql db0 SET GLOBAL read_only=0
  - expect-output status -v | exit code 0 | clients can write | 3 of 3 sidecars report
  - and sql replicas STOP REPLICA
  - >-
    expect-output status -v | exit code 2 | NOBODY CAN WRITE | stopped manually on {db1} and {db2} | remora
    replica start {db1}
  - and sql replicas START REPLICA
  - expect-output status -v | exit code 0 | clients can write | 3 of 3 sidecars report
  - and kill proxy3
  - expect-output status -v | exit code 2 | SOME CLIENTS CANNOT WRITE | Start ProxySQL on node3
  - and repair proxy3
  - expect-output status -v | exit code 0 | clients can write | 3 of 3 sidecars report
  - expect-command server drain --downtime-only main {db1} --reason disks | exit code 0 | no new reads
  - expect-output status main -v | exit code 0 | Downtime | disks
  - expect-command server undrain --downtime-only main {db1} | exit code 0
  - and kill db0
  - expect-output status -v | exit code 7 | clients can write | Blocked | too few semi-sync replicas | Last
  - >-
    expect-output recovery show main- | exit code 0 | Failover of main | no acknowledged transaction | is down.
    After you start it
  - and kill sidecar2,sidecar3
  - >-
    expect-output status -v | exit code 2 | Only 1 of 3 sidecars is running, but the quorum is 2. | Start the
    sidecar on node2 and node3. | running, no leader | no response: connection refused | writes open
  - expect-output recovery list | exit code 0 | failover
  - expect-output topology | exit code 0 | shows only what node1 sees
