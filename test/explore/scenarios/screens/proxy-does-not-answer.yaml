# The admin interface of one proxy does not answer.
environment: {version: mariadb, nodes: 3}
steps:
  - freeze proxy2 for 15s
  - expect-next read proxy-does-not-answer
