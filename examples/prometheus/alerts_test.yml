# Unit tests of the alert rules: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 10s
tests:
  - name: nobody can write, and then it is not known
    interval: 10s
    input_series:
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="main", possible="yes"}
        values: 1 0x20
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="main", possible="no"}
        values: 0 1x2 0x18
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="main", possible="unknown"}
        values: 0x2 1x18
    alert_rule_test:
      - {eval_time: 30s, alertname: RemoraWritesBlocked} # a failover takes less
      - eval_time: 50s
        alertname: RemoraWritesBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: remora, cluster: main}
            exp_annotations:
              summary: Writes to main fail or cannot be confirmed
              description: "`remora status main` shows the cause, and whether you have to act."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

  - name: an observed cluster and a primary in a downtime page nobody
    interval: 10s
    input_series:
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="watched", possible="unknown"}
        values: 1x20
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="watched", possible="partly"}
        values: 1x20
      - series: remora_cluster_observed{job="remora", instance="n1", cluster="watched"}
        values: 1x3 stale
      - series: remora_cluster_observed{job="remora", instance="n2", cluster="watched"}
        values: _x3 1x20
      - series: remora_raft_is_leader{job="remora", instance="n1"}
        values: 0x20
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="serviced", possible="no"}
        values: 1x20
      - series: remora_cluster_primary_downtime{job="remora", instance="n1", cluster="serviced"}
        values: 1x20
    alert_rule_test:
      - {eval_time: 3m, alertname: RemoraWritesBlocked}
      - {eval_time: 3m, alertname: RemoraWritesPartlyBlocked}
      - {eval_time: 3m, alertname: RemoraNoLeader}

  - name: a failover after a minute, and a switchover
    interval: 10s
    input_series:
      - series: remora_cluster_last_recovery_timestamp_seconds{job="remora", instance="n1", cluster="main", kind="failover"}
        values: _x6 60x120
      - series: remora_cluster_last_recovery_timestamp_seconds{job="remora", instance="n1", cluster="shop", kind="switchover"}
        values: _x6 60x120
    alert_rule_test:
      - {eval_time: 50s, alertname: RemoraFailover}
      - eval_time: 70s
        alertname: RemoraFailover
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: main has had a failover
              description: "`remora recovery list` shows its cause and its result."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md
      - {eval_time: 17m, alertname: RemoraFailover}

  - name: the disk of db1 fills, and that of db2 stays at a fifth
    interval: 1m
    input_series:
      - series: node_filesystem_size_bytes{role="database", instance="db1", mountpoint="/data"}
        values: 1000x30
      - series: node_filesystem_avail_bytes{role="database", instance="db1", mountpoint="/data"}
        values: 450-10x30
      - series: node_filesystem_size_bytes{role="database", instance="db2", mountpoint="/data"}
        values: 1000x30
      - series: node_filesystem_avail_bytes{role="database", instance="db2", mountpoint="/data"}
        values: 200x30
    alert_rule_test:
      - {eval_time: 5m, alertname: RemoraDatabaseDiskFills}
      - eval_time: 15m
        alertname: RemoraDatabaseDiskFills
        exp_alerts:
          - exp_labels: {severity: critical, role: database, instance: db1, mountpoint: /data}
            exp_annotations:
              summary: /data on db1 has only 30% left
              description: A full disk stops the commits of a primary, and the replication of a replica.
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#prometheus-alerts-and-grafana

  - name: the primary is alone for twenty minutes
    interval: 10s
    input_series:
      - series: remora_cluster_primary_alone_since_timestamp_seconds{job="remora", instance="n1", cluster="main"}
        values: 0x120 stale
    alert_rule_test:
      - {eval_time: 9m, alertname: RemoraPrimaryAlone}
      - eval_time: 11m
        alertname: RemoraPrimaryAlone
        exp_alerts:
          - exp_labels: {severity: critical, job: remora, cluster: main}
            exp_annotations:
              summary: The primary of main has been alone for 11m 0s
              description: >-
                Its commits since then exist only once, and no failover is possible.
                `remora status main` shows how to bring a replica back.
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/decide/servers.md#a-lone-primary
      - {eval_time: 22m, alertname: RemoraPrimaryAlone}

  - name: some clients cannot write
    interval: 10s
    input_series:
      - series: remora_cluster_writes{job="remora", instance="n1", cluster="main", possible="partly"}
        values: 0 1x20
    alert_rule_test:
      - {eval_time: 1m, alertname: RemoraWritesPartlyBlocked}
      - eval_time: 80s
        alertname: RemoraWritesPartlyBlocked
        exp_alerts:
          - exp_labels: {severity: critical, job: remora, cluster: main}
            exp_annotations:
              summary: Some clients cannot write to main
              description: "`remora status main` shows which ProxySQL does not send writes, and why."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

  - name: the leader dies and another one leads
    interval: 10s
    input_series:
      - {series: 'up{job="remora", instance="n1"}', values: 1 0x20}
      - {series: 'up{job="remora", instance="n2"}', values: 1x20}
      - {series: 'remora_raft_is_leader{job="remora", instance="n1"}', values: 1 stale}
      - {series: 'remora_raft_is_leader{job="remora", instance="n2"}', values: 0 0 1x18}
    alert_rule_test:
      - {eval_time: 10s, alertname: RemoraNoLeader}
      - {eval_time: 2m, alertname: RemoraNoLeader}

  - name: two of three sidecars die
    interval: 10s
    input_series:
      - {series: 'up{job="remora", instance="n1"}', values: 1 0x20}
      - {series: 'up{job="remora", instance="n2"}', values: 1 0x20}
      - {series: 'up{job="remora", instance="n3"}', values: 1x20}
      - {series: 'remora_raft_is_leader{job="remora", instance="n1"}', values: 1 stale}
      - {series: 'remora_raft_is_leader{job="remora", instance="n2"}', values: 0 stale}
      - {series: 'remora_raft_is_leader{job="remora", instance="n3"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 30s, alertname: RemoraNoLeader}
      - &noLeader
        eval_time: 50s
        alertname: RemoraNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: remora}
            exp_annotations:
              summary: No sidecar leads
              description: Without a leader there is no failover, and writes need most of the servers.
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/emergency.md#no-leader

  - name: all sidecars die
    interval: 10s
    input_series:
      - {series: 'up{job="remora", instance="n1"}', values: 1 0x20}
      - {series: 'remora_raft_is_leader{job="remora", instance="n1"}', values: 1 stale}
    alert_rule_test: [*noLeader]

  - name: a known loss replaces the alert about a possible one
    interval: 10s
    input_series:
      - {series: 'remora_cluster_losses{job="remora", instance="n1", cluster="main"}', values: 1x5}
      - {series: 'remora_cluster_lost_transactions{job="remora", instance="n1", cluster="main"}', values: 0 7x4}
    alert_rule_test:
      - {eval_time: 30s, alertname: RemoraLossPossible}
      - eval_time: 30s
        alertname: RemoraTransactionsLost
        exp_alerts:
          - exp_labels: {severity: critical, job: remora, cluster: main}
            exp_annotations:
              summary: main has lost transactions
              description: "`remora recovery list` names the file that has them. `remora recovery ack main` ends this alert."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md#rejoin-the-old-primary

  - name: a failover may have lost transactions, and somebody acknowledged it
    interval: 10s
    input_series:
      - series: remora_cluster_losses{job="remora", instance="n1", cluster="main"}
        values: 0 3 3 0x20
    alert_rule_test:
      - &lost
        eval_time: 10s
        alertname: RemoraLossPossible
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: main may have lost transactions
              description: >-
                `remora recovery list` shows which ones. Remora saves them as SQL when the old primary returns.
                `remora recovery ack main` ends this alert.
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/after-failover.md#rejoin-the-old-primary
      - {eval_time: 40s, alertname: RemoraLossPossible}

  # https://github.com/prometheus/prometheus/issues/14085: the series is missing for a moment, and the
  # alert ends and comes again.
  - name: the leader changes after a failover that lost transactions
    interval: 10s
    input_series:
      - {series: 'remora_cluster_losses{job="remora", instance="n1", cluster="main"}', values: 3 stale}
      - {series: 'remora_cluster_losses{job="remora", instance="n2", cluster="main"}', values: _ _ 3x20}
    alert_rule_test: [*lost]

  - name: a pause that lasts too long
    interval: 4m
    input_series:
      - {series: 'remora_cluster_paused{job="remora", instance="n1", cluster="main"}', values: 1x100}
    alert_rule_test:
      - {eval_time: 3h, alertname: RemoraPaused}
      - &paused
        eval_time: 5h
        alertname: RemoraPaused
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: main has been paused for hours
              description: >-
                Remora does not replace a dead primary. `remora status main` shows who paused it and why.
                `remora resume main` ends the pause.
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/switchover.md#pause-remora

  # https://github.com/cloudflare/pint/issues/966: the series is missing for a moment, and the time
  # after which the alert fires begins again.
  - name: a pause that lasts too long, and a change of the leader
    interval: 1m
    input_series:
      - {series: 'remora_cluster_paused{job="remora", instance="n1", cluster="main"}', values: 1x120 stale}
      - {series: 'remora_cluster_paused{job="remora", instance="n2", cluster="main"}', values: _x123 1x200}
    alert_rule_test: [*paused]

  - name: a failover is not possible, but not because of the policy
    interval: 1m
    input_series:
      - {series: 'remora_cluster_readiness{job="remora", instance="n1", cluster="main", level="not_ready"}', values: 1x20}
      - {series: 'remora_cluster_readiness{job="remora", instance="n1", cluster="other", level="off"}', values: 1x20}
      - {series: 'remora_cluster_readiness{job="remora", instance="n1", cluster="patched", level="not_ready"}', values: 1x20}
      - {series: 'remora_cluster_downtimes{job="remora", instance="n1", cluster="patched"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 14m, alertname: RemoraNotReady}
      - eval_time: 16m
        alertname: RemoraNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: Remora could not replace the primary of main if it died now
              description: "`remora status main` shows the reasons, and how to change them."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#would-a-failover-work

  - name: the replicas lag
    interval: 1m
    input_series:
      - {series: 'remora_cluster_findings{job="remora", instance="n1", cluster="main", code="FailoverWouldBeSlow", priority="4"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 4m, alertname: RemoraFailoverWouldBeSlow}
      - eval_time: 6m
        alertname: RemoraFailoverWouldBeSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: A failover of main would stop writes for too long, because the replicas lag
              description: "`remora status main` names the cause. `remora doctor --fix` adds applier threads."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/switchover.md#replication-lag

  - name: a certificate expires soon
    interval: 1m
    input_series:
      - {series: 'remora_cluster_readiness_warnings{job="remora", instance="n1", cluster="main"}', values: 1x70}
    alert_rule_test:
      - {eval_time: 59m, alertname: RemoraReadinessWarning}
      - eval_time: 61m
        alertname: RemoraReadinessWarning
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main}
            exp_annotations:
              summary: A failover of main may soon be impossible
              description: "`remora status main` shows the warnings of the preflight."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/operate/monitoring.md#warnings

  - name: a finding that is more than advice
    interval: 1m
    input_series:
      - {series: 'remora_cluster_findings{job="remora", instance="n1", cluster="main", code="ReplicaDead", priority="4", subject="db2:3306", title="db2:3306 is down"}', values: 1x20}
      - {series: 'remora_cluster_findings{job="remora", instance="n1", cluster="main", code="ReplicaDead", priority="4", subject="db3:3306", maintenance="downtime"}', values: 1x20}
      - {series: 'remora_cluster_findings{job="remora", instance="n1", cluster="main", code="SidecarSilent", priority="4", subject="n3", maintenance="drain"}', values: 1x20}
      - {series: 'remora_cluster_findings{job="remora", instance="n1", cluster="main", code="RingOfPrimaries", priority="5"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 9m, alertname: RemoraFinding}
      - eval_time: 11m
        alertname: RemoraFinding
        exp_alerts:
          - exp_labels: {severity: warning, job: remora, cluster: main, code: ReplicaDead, subject: "db2:3306", title: "db2:3306 is down"}
            exp_annotations:
              summary: "main: db2:3306 is down"
              description: "`remora explain ReplicaDead` says what it means and what to do."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/on-call/symptoms.md#at-3-am

  - name: one webhook does not answer, one refuses an event, and one is only slow
    interval: 1m
    input_series:
      - {series: 'remora_webhook_events_waiting{job="remora", instance="n1", webhook="pager"}', values: 0 1x20}
      - {series: 'remora_webhook_events_waiting{job="remora", instance="n2", webhook="pager"}', values: 0x21}
      - {series: 'remora_webhook_events_waiting{job="remora", instance="n1", webhook="slow"}', values: 0 5 2 0x18}
      - {series: 'remora_webhook_events_dropped_total{job="remora", instance="n1", webhook="chat"}', values: 0x8 1x12}
    alert_rule_test:
      - {eval_time: 5m, alertname: RemoraWebhookFails}
      - eval_time: 7m
        alertname: RemoraWebhookFails
        exp_alerts:
          - &pager
            exp_labels: {severity: warning, job: remora, webhook: pager}
            exp_annotations:
              summary: Webhook pager does not get all events
              description: "`remora events test pager` shows the error of the receiver."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/optional/hooks.md#a-webhook-that-fails
      - eval_time: 16m
        alertname: RemoraWebhookFails
        exp_alerts:
          - *pager
          - exp_labels: {severity: warning, job: remora, webhook: chat}
            exp_annotations:
              summary: Webhook chat does not get all events
              description: "`remora events test chat` shows the error of the receiver."
              runbook_url: https://github.com/remora-ha/remora/blob/main/docs/optional/hooks.md#a-webhook-that-fails
