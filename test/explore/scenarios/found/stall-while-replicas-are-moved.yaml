# The new primary stalls while its recovery still waits for a locked replica.
environment: {version: mariadb, servers: 3, policy: 'anti_flap: 0s'}
steps:
  - lock replica2
  - stop primary
  - and settle
  - stall-disk primary
