# The replica of a broken intermediate primary gets reads, however old its data are. Found with seed
# 64.
environment: {version: mariadb, chain: true}
steps:
  - interrupt-clone replica1
