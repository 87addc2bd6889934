# All servers are healthy, but clients get errors because a sidecar is down. Found with seed 8.
environment: {version: mariadb, servers: 2}
steps:
  - kill leader for 25s
