# With hooks: one can prevent a failover, the others report what happened. See
# docs/optional/hooks.md.
commands: # in the file of every voter
  detected: "logger -t remora '{failureType} on {failureClusterAlias}, {countReplicas} replicas'"
  allowed: "test ! -e /etc/remora/no-failover-{failureClusterAlias}"
  starting: "logger -t remora 'failing over {failedHost}:{failedPort}'"
  failed-over: "logger -t remora '{recoveryUID}: {successorHost}, lost: {countLostReplicas}'"
  switched: "logger -t remora '{recoveryUID}: {failedHost} -> {successorHost}, asked by {askedBy}'"
  # The environment has the values as they are.
  failed: 'logger -t remora "$ORC_RECOVERY_UID failed: $REMORA_ERROR"'
policy:
  hooks:
    retry: 30s
    on_detection: [{command: detected}]
    before_failover: # the first that fails stops it
      - {command: allowed, timeout: 1s}
      - {command: starting, timeout: 1s, may_fail: true}
    after_failover: [{command: failed-over}]
    after_switchover: [{command: switched}]
    on_failure: [{command: failed}]
