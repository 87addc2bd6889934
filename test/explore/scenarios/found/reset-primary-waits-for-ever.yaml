# After RESET MASTER no replica acknowledges, and no remedy is printed. Found with seed 3032.
environment: {version: mariadb, servers: 2, semi_sync: true}
steps:
  - reset-logs primary
  - wait 5s
