# Two of the three sidecars are stopped.
environment: {version: mariadb, semi_sync: true, nodes: 3}
steps:
  - kill sidecar2,sidecar3 for 15s
  - wait 4s
  - expect-next start_sidecar no-leader
