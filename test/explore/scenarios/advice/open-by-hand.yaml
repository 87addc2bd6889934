# The fleet loses its data while the primary is read-only.
environment: {version: mariadb, no_data_dir: true}
steps:
  - kill sidecar1
  - restart db0
  - repair sidecar1
  - expect-advice open_by_hand
  - expect-writes
