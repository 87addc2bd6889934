# https://github.com/patroni/patroni/pull/351: an unhealthy cluster could not be paused. Here a
# sidecar is dead, and the leader has just changed.
environment: {servers: 2, nodes: 3}
steps:
  - lead sidecar3
  - kill sidecar3
  - >-
    expect-output status --json | "leader": "node | !"leader": "node3"
  - expect-command pause main --reason test | exit code 0
  - >-
    expect-status "code": "Paused"
