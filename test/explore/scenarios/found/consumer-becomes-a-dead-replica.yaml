# A tool that reads the binary log makes a healthy cluster Degraded. Found with seed 195.
environment: {version: mariadb, servers: 2}
steps:
  - consume primary for 3s
  - wait 10s
