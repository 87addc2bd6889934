# A sidecar runs, but the others cannot hear it.
environment: {version: mariadb, semi_sync: true, nodes: 3}
steps:
  - lead sidecar1
  - cut-from-nodes sidecar3 for 15s
  - expect-next check_sidecar sidecar-behind-a-partition
