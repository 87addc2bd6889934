# Somebody has stopped both replicas, so commits wait for an acknowledgement.
environment: {version: mariadb, semi_sync: true}
steps:
  - stop-receiver replicas
  - expect-next start_replica stopped-replicas
  - expect-remedy
