# MySQL has confirmed the waiting commits in its shutdown, and then its host no longer answers.
environment: {version: mysql, semi_sync: true}
steps:
  - stop-receiver replicas
  - wait 3s
  - stop db0
  - expect-status stopped while commits were waiting
  - cut-site db0
  - wait 10s
  - expect-no-recovery
