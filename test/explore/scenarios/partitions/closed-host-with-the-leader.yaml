# A firewall drops all requests to the host of a replica and the leader. Its own connections work.
environment: {semi_sync: true, nodes: 3, shared_hosts: true}
steps:
  - lead sidecar3
  - block-incoming sidecar3 api
  - and block-incoming sidecar3 raft
  - and block-incoming sidecar3 db
  - and block-incoming sidecar3 proxy
  - wait 10s
  - expect-no-errors sidecar1,sidecar2
