# A logged FLUSH stops the applier of the only replica, and then the primary dies.
environment: {version: mariadb, servers: 2}
steps:
  - flush replica1
  - kill primary
  - expect-advice relax_strict_mode
  - expect-remedy
