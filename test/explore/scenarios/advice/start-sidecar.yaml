# Two of the three sidecars are stopped.
environment: {version: mariadb, nodes: 3}
steps:
  - kill sidecar2,sidecar3
  - expect-advice start_sidecar
  - expect-readiness ready_with_loss
