# The policy forbids the failover, and the primary returns by itself. The history shows that outage.
environment: {servers: 2, policy: "failover: manual"}
steps:
  - kill db0
  - expect-finding db0 DeadMaster
  - expect-command switchover main | exit code 3 | remora failover main
  - wait 3s
  - repair db0
  - expect-writes
  - expect-output recovery list | outage | {db0} | no failover | at most
  - >-
    expect-output recovery show main-1 | failover: manual
  - expect-command recovery list | !main-2
