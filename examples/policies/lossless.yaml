# No acknowledged transaction is lost. Each commit waits for a replica, and writes stop without one.
# A failover that could lose a transaction is refused.
policy:
  durability: semi_sync
  wait_count: 1 # MySQL: 2 with four or more replicas
  semi_sync: {manage: true, timeout: infinite, blocked: wait}
  lag: {if_all_lagging: promote} # never give up a relay log
  errant: refuse
  rejoin: auto
