# https://github.com/vitessio/vitess/issues/17988: recoveries are disabled, and nobody remembers to
# enable them again. A pause with an end ends by itself, also if the leader has died meanwhile.
environment: {servers: 2, nodes: 3}
steps:
  - expect-command pause main --for 20s --reason test | exit code 0
  - kill db0
  - and kill leader for 1s
  - wait 8s
  - expect-no-recovery
  - expect-primary db1
  - expect-writes
