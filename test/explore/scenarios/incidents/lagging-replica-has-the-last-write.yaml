# One replica lags and has received the last write. The other one keeps up. Clients do not wait for
# the one that lags.
environment: {policy: 'lag: {max: 2s}'}
steps:
  - lock db1
  - expect-finding db1 ReplicaLagging
  - stop-receiver db2
  - and wait 200ms
  - and kill primary
  - expect-writes
  - expect-primary db2
