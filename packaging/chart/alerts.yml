# `make generate` copies this file from examples/prometheus.
# Alerts for Remora. Each one needs a person, and its runbook says what to do. The job in Prometheus
# must have the name remora. Severities: critical: clients are affected now; warning: act today.
groups:
  - name: remora
    rules:
      # Another tool is responsible for an observed cluster, and a person for a primary in a downtime.
      - alert: RemoraWritesBlocked
        expr: >-
          max by (job, cluster) (remora_cluster_writes{possible=~"no|unknown"}) == 1
          unless on (job, cluster) (remora_cluster_observed == 1 or remora_cluster_primary_downtime == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Writes to {{ $labels.cluster }} fail or cannot be confirmed"
          description: "`remora status {{ $labels.cluster }}` shows the cause, and whether you have to act."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

      - alert: RemoraWritesPartlyBlocked
        expr: >-
          max by (job, cluster) (remora_cluster_writes{possible="partly"}) == 1
          unless on (job, cluster) (remora_cluster_observed == 1 or remora_cluster_primary_downtime == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some clients cannot write to {{ $labels.cluster }}"
          description: "`remora status {{ $labels.cluster }}` shows which ProxySQL does not send writes, and why."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

      # A sidecar that cannot be scraped counts as one that does not lead. A fleet that only observes
      # needs no leader at night.
      - alert: RemoraNoLeader
        expr: >-
          max by (job) (remora_raft_is_leader or up{job="remora"} * 0) == 0
          unless min by (job) (last_over_time(remora_cluster_observed[1d])) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No sidecar leads
          description: "Without a leader there is no failover, and writes need most of the servers."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/emergency.md#no-leader

      # Only the leader sends this. Without last_over_time, each change of the leader can end the alert
      # and send it again.
      - alert: RemoraTransactionsLost
        expr: max by (job, cluster) (last_over_time(remora_cluster_lost_transactions[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has lost transactions"
          description: "`remora recovery list` names the file that has them. `remora recovery ack {{ $labels.cluster }}` ends this alert."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md#rejoin-the-old-primary

      - alert: RemoraLossPossible
        expr: >-
          max by (job, cluster) (last_over_time(remora_cluster_losses[5m])) > 0
          unless max by (job, cluster) (last_over_time(remora_cluster_lost_transactions[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} may have lost transactions"
          description: >-
            `remora recovery list` shows which ones. Remora saves them as SQL when the old primary returns.
            `remora recovery ack {{ $labels.cluster }}` ends this alert.
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md#rejoin-the-old-primary

      # Most failovers are over before any other alert fires.
      - alert: RemoraFailover
        expr: >-
          time() - max by (job, cluster) (last_over_time(remora_cluster_last_recovery_timestamp_seconds{kind="failover"}[1m])) < 900
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} has had a failover"
          description: "`remora recovery list` shows its cause and its result."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md

      # Remora cannot see the disks of the databases. This rule needs node_exporter on their hosts, with the label
      # `role: database`. It fires if a file system is nearly full, or would be full within four hours.
      - alert: RemoraDatabaseDiskFills
        expr: >-
          node_filesystem_avail_bytes{role="database", fstype!~"tmpfs|squashfs"} / node_filesystem_size_bytes < 0.05
          or (node_filesystem_avail_bytes{role="database", fstype!~"tmpfs|squashfs"} / node_filesystem_size_bytes < 0.4
          and predict_linear(node_filesystem_avail_bytes{role="database"}[30m], 4 * 3600) < 0)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} has only {{ $value | humanizePercentage }} left"
          description: A full disk stops the commits of a primary, and the replication of a replica.
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#prometheus-alerts-and-grafana

      # A reboot of the replica takes less. With last_over_time, a change of the leader does not end the alert.
      - alert: RemoraPrimaryAlone
        expr: >-
          time() - max by (job, cluster) (last_over_time(remora_cluster_primary_alone_since_timestamp_seconds[1m])) > 600
        labels: {severity: critical}
        annotations:
          summary: "The primary of {{ $labels.cluster }} has been alone for {{ $value | humanizeDuration }}"
          description: >-
            Its commits since then exist only once, and no failover is possible.
            `remora status {{ $labels.cluster }}` shows how to bring a replica back.
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/decide/servers.md#a-lone-primary

      # A pause without an end is easily forgotten. With last_over_time, the four hours do not begin
      # again when the leader changes.
      - alert: RemoraPaused
        expr: max by (job, cluster) (last_over_time(remora_cluster_paused[5m])) == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} has been paused for hours"
          description: >-
            Remora does not replace a dead primary. `remora status {{ $labels.cluster }}` shows who paused it and why.
            `remora resume {{ $labels.cluster }}` ends the pause.
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/switchover.md#pause-remora

      # The policy `failover: manual` and a pause have the level "off". After a failover, a cluster may not be
      # ready for the time of `anti_flap`, which is 10 minutes by default. A downtime or a pause silences this.
      - alert: RemoraNotReady
        expr: >-
          max by (job, cluster) (remora_cluster_readiness{level="not_ready"}) == 1
          unless on (job, cluster) (remora_cluster_downtimes > 0 or remora_cluster_paused == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Remora could not replace the primary of {{ $labels.cluster }} if it died now"
          description: "`remora status {{ $labels.cluster }}` shows the reasons, and how to change them."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#would-a-failover-work

      # The limit is `max_failover_time` in the policy.
      - alert: RemoraFailoverWouldBeSlow
        expr: max by (job, cluster) (last_over_time(remora_cluster_findings{code="FailoverWouldBeSlow", maintenance=""}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A failover of {{ $labels.cluster }} would stop writes for too long, because the replicas lag"
          description: "`remora status {{ $labels.cluster }}` names the cause. `remora doctor --fix` adds applier threads."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/switchover.md#replication-lag

      - alert: RemoraReadinessWarning
        expr: max by (job, cluster) (last_over_time(remora_cluster_readiness_warnings[5m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A failover of {{ $labels.cluster }} may soon be impossible"
          description: "`remora status {{ $labels.cluster }}` shows the warnings of the preflight."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#warnings

      # Priority 5 is advice, see `remora help findings`. A downtime, a pause and a drained node silence
      # their findings.
      - alert: RemoraFinding
        expr: sum by (job, cluster, code, subject, title) (remora_cluster_findings{priority!="5", maintenance=""}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }}: {{ or $labels.title $labels.code }}"
          description: "`remora explain {{ $labels.code }}` says what it means and what to do."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

      # An event that was refused does not wait, so the counter must be compared too.
      - alert: RemoraWebhookFails
        expr: >-
          max by (job, webhook) (remora_webhook_events_waiting) > 0
          or sum by (job, webhook) (increase(remora_webhook_events_dropped_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Webhook {{ $labels.webhook }} does not get all events"
          description: "`remora events test {{ $labels.webhook }}` shows the error of the receiver."
          runbook_url: https://github.com/remora-ha/remora/blob/main/docs/optional/hooks.md#a-webhook-that-fails
