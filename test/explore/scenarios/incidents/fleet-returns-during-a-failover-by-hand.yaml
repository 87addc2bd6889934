# A person has promoted a replica while no sidecar ran, and has not opened the proxy yet.
steps:
  - idle
  - expect-same-rows replicas
  - and kill sidecar1
  - and kill db0
  - and sql db2 STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only=0
  - and replicate db1 db2
  - and repair sidecar1
  - expect-output status --json | If you have promoted {db2}
  - expect-command proxy open main --yes --primary {db2} | exit code 0
  - expect-primary db2
  - expect-output status | clients can write
  - expect-writes
