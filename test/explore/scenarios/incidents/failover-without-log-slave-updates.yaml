# No server logs what it replicates, which is MariaDB's default. After a failover the old primary
# stopped with error 1236. All servers have the same rows, so writes must return, if necessary by
# the printed remedy, and all must replicate in the end. A refusal is acceptable, so only the checks
# judge.
# https://github.com/mariadb-operator/mariadb-operator/pull/1883
environment: {version: mariadb, options: --log-slave-updates=0}
steps:
  - wait 3s
  - idle for 6s
  - kill db0
  - wait 20s
  - repair db0
  - wait 10s
  - follow-advice
