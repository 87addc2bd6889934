# yandex/mysync#206: the old primary was out of reach for a while. It comes back and waits for an
# acknowledgement for ever.
environment: {semi_sync: true}
steps:
  - stop-receiver replicas
  - freeze primary
  - and repair replicas
  - expect-writes
  - expect-no-loss
  - repair db0
  - wait 5s
  - follow-advice
  - expect-replica db0
