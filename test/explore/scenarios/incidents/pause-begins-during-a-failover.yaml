# https://github.com/openark/orchestrator/issues/1296: the leader dies just after it has announced
# the failover, and nobody continues it. Here a pause begins at that moment too. The locks keep the
# failover open until then.
environment: {nodes: 3}
steps:
  - lock db1,db2
  - kill db0
  - and expect-output recovery list | main-1
  - and expect-command pause main --reason test | exit code 0
  - and kill leader for 1s
  - repair db1,db2
  - expect-writes
  - expect-command resume main | exit code 0
