# Without a majority nobody can write, but the status says that only some clients cannot. Found with
# seed 75.
environment: {version: mariadb, nodes: 3}
steps:
  - kill followers for 15s
