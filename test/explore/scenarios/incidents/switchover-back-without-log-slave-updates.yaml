# mariadb-operator/mariadb-operator#1916: log_slave_updates is off, so what a former primary
# replicated since is not in its binary log. Remora does not begin a switchover to such a server;
# when the option is on, it succeeds.
environment: {servers: 2, options: --log-slave-updates=0}
steps:
  - restart-with db1 --log-slave-updates=1
  - expect-switchover db1
  - expect-writes
  - expect-same-rows db0
  - expect-refusal db0 log_slave_updates
  - restart-with db0 --log-slave-updates=1
  - expect-switchover db0
  - expect-switchover db1
  - expect-replica replicas
  - expect-no-loss
  - expect-same-rows replicas
