# The others cannot hear one sidecar.
environment: {version: mariadb, nodes: 3}
steps:
  - lead sidecar1
  - freeze sidecar3
  - expect-advice check_sidecar
  - expect-output status | 3 of 3 sidecars report | Healthy
