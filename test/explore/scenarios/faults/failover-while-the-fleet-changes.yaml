# The members and a policy change, and the primary dies before the last change has ended.
environment: {servers: 3, nodes: 3, semi_sync: true}
steps:
  - replace-disk leader for 1s
  - heal
  - remove-node follower for 1s
  - settle
  - change-policy
  - drain follower
  - kill primary
  - expect-writes
  - expect-no-loss
