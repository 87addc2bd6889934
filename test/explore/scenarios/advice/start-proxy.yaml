# ProxySQL has ended.
environment: {version: mariadb}
steps:
  - kill proxy1
  - expect-advice start_proxy
  - expect-writes
