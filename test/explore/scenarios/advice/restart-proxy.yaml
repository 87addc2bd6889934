# ProxySQL hangs.
environment: {version: mariadb}
steps:
  - freeze proxy1
  - expect-advice restart_proxy
  - expect-writes
