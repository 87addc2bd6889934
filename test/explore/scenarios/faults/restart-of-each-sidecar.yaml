# A restarted sidecar gets a new lease before the previous one expires, so no client notices it.
environment: {servers: 2, nodes: 3}
steps:
  - restart sidecar1
  - restart sidecar2
  - restart sidecar3
  - restart sidecar1
  - restart sidecar2
  - restart sidecar3
  - restart sidecar1
  - restart sidecar2
  - restart sidecar3
  - expect-no-errors sidecars
