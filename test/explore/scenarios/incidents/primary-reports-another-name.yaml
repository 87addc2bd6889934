# The primary returns with another report_host. It is neither fenced nor replaced.
environment: {servers: 2, delay: 1ms, policy: 'failover: manual'} # only a lab with a network has the name
steps:
  - restart-with db0 --report-host=db0.lab.test
  - expect-writes
  - expect-healthy
  - expect-primary db0
