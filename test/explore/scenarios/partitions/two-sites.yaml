# The site with the primary, one replica and one voter is cut off.
environment: {semi_sync: true, servers: 4, nodes: 3}
steps:
  - cut-site db0,db1,sidecar1 for 12s
  - and settle
  - expect-writes
  - expect-no-loss
