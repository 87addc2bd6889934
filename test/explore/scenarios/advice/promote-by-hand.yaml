# A new fleet finds a primary that has lost what its replicas have.
environment: {version: mariadb, no_data_dir: true}
steps:
  - wait 2s
  - kill sidecar1
  - restore-backup db0
  - repair sidecar1
  - expect-advice promote_by_hand
  - expect-remedy
