# Old connections work, but each new one fails. The status said "Healthy".
environment: {version: mariadb, servers: 3, tls: true}
steps:
  - replace-certificate for 25s
  - expect-readiness not_ready
