# The disk of the primary hangs. Remora neither fails over nor prints a remedy. Found with seed 20.
environment: {version: mariadb}
steps:
  - stall-disk primary
