# For `promtool test rules`: each alert is quiet through what is harmless or short, fires, and ends.
rule_files: [../../helm/files/alerts.yaml]
tests:
  # One node that is cut off says nothing of the cluster; no node at all does.
  - interval: 1m
    input_series:
      - {series: 'aiex_cluster_quorum{job="aiex",instance="a"}', values: 0+0x10 stale}
      - {series: 'aiex_cluster_quorum{job="aiex",instance="b"}', values: 1+0x10 stale _x5 1+0x5}
      - {series: 'aiex_cluster_shards_without_leader{job="aiex",instance="b"}', values: 0+0x10 stale _x5 0+0x5}
    alert_rule_test:
      - {alertname: AiexUnavailable, eval_time: 12m}
      - alertname: AiexUnavailable
        eval_time: 14m
        exp_alerts:
          - exp_labels: {job: aiex, severity: critical}
            exp_annotations:
              summary: Aiex has no quorum, or shards without a leader. Sessions wait.
              runbook_url: docs/runbooks/lost-quorum.md
      - {alertname: AiexUnavailable, eval_time: 19m}
  - interval: 1m
    input_series:
      - {series: 'aiex_cluster_nodes_silent{job="aiex"}', values: 1 1 1 0 1+0x9 0}
    alert_rule_test:
      - {alertname: AiexNodeDown, eval_time: 8m}
      - alertname: AiexNodeDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning}
            exp_annotations:
              summary: A node of Aiex does not answer the others.
              runbook_url: docs/runbooks/node-down.md
      - {alertname: AiexNodeDown, eval_time: 15m}
  - interval: 1m
    input_series:
      - {series: 'aiex_cluster_shards_under_replicated{job="aiex",instance="a"}', values: 16+0x50}
      - {series: 'aiex_cluster_shards_under_replicated{job="aiex",instance="b"}', values: 9+0x35 0+0x15}
    alert_rule_test:
      - {alertname: AiexUnderReplicated, eval_time: 29m}
      - alertname: AiexUnderReplicated
        eval_time: 31m
        exp_alerts:
          - exp_labels: {job: aiex, severity: critical}
            exp_annotations:
              summary: 9 shards lack a copy. One more failure stops them.
              runbook_url: docs/runbooks/lost-disk.md
      - {alertname: AiexUnderReplicated, eval_time: 40m}
  - interval: 1m
    input_series:
      - {series: 'aiex_disk_available_bytes{job="aiex",instance="a"}', values: 20+0x9 10+0x9 60}
      - {series: 'aiex_disk_size_bytes{job="aiex",instance="a"}', values: 100+0x20}
    alert_rule_test:
      - {alertname: AiexDiskFilling, eval_time: 14m}
      - alertname: AiexDiskFilling
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning, instance: a}
            exp_annotations:
              summary: The disk of a has 10% left.
              runbook_url: docs/runbooks/grow-disks.md
      - {alertname: AiexDiskFilling, eval_time: 21m}
  # The node that sent the last backup has restarted since.
  - interval: 1m
    input_series:
      - {series: 'up{job="aiex"}', values: 1+0x300}
      - {series: 'aiex_backup_last_success_timestamp_seconds{job="aiex"}', values: _x60 3600 stale _x198 15600}
    alert_rule_test:
      - {alertname: AiexBackupStale, eval_time: 239m}
      - alertname: AiexBackupStale
        eval_time: 250m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning}
            exp_annotations:
              summary: No backup of Aiex was taken for 3h 0m 0s.
              runbook_url: docs/runbooks/backup.md
      - {alertname: AiexBackupStale, eval_time: 262m}
  - interval: 1m
    input_series:
      - {series: 'aiex_cluster_moves_paused{job="aiex"}', values: 1+0x125 0}
    alert_rule_test:
      - {alertname: AiexMovesPaused, eval_time: 119m}
      - alertname: AiexMovesPaused
        eval_time: 121m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning}
            exp_annotations:
              summary: Moves are still off, so Aiex replaces no lost copy.
              runbook_url: docs/runbooks/moves-paused.md
      - {alertname: AiexMovesPaused, eval_time: 127m}
  - interval: 1m
    input_series:
      - {series: 'aiex_llm_attempts_total{job="aiex",target="x",outcome="auth"}', values: 0+1x20 20+0x20}
      - {series: 'aiex_llm_attempts_total{job="aiex",target="x",outcome="ok"}', values: 0+0x20 0+9x20}
      - {series: 'aiex_llm_attempts_total{job="aiex",target="y",outcome="bad_request"}', values: 0+9x40}
    alert_rule_test:
      - {alertname: AiexProviderFailing, eval_time: 14m}
      - alertname: AiexProviderFailing
        eval_time: 18m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning, target: x}
            exp_annotations:
              summary: Most calls of x fail.
              runbook_url: docs/runbooks/provider-failing.md
      - {alertname: AiexProviderFailing, eval_time: 25m}
  - interval: 1m
    input_series:
      - {series: 'aiex_rpc_seconds_count{job="aiex",method="List",code="unauthenticated"}', values: 0+2x90}
      - {series: 'aiex_gateway_refused_callers_total{job="aiex",code="unauthenticated"}', values: 0+0x30 28+28x25 728+0x30}
      - {series: 'aiex_rpc_seconds_count{job="aiex",code="ok"}', values: 0+99x90}
    alert_rule_test:
      - {alertname: AiexTokensRefused, eval_time: 30m}
      - alertname: AiexTokensRefused
        eval_time: 52m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning}
            exp_annotations:
              summary: Aiex refuses more than six calls a minute for their tokens.
              runbook_url: docs/runbooks/tokens-refused.md
      - {alertname: AiexTokensRefused, eval_time: 75m}
  - interval: 1m
    input_series:
      - {series: 'aiex_rpc_seconds_count{job="aiex",code="permission_denied"}', values: 0+5x90}
      - {series: 'aiex_gateway_seconds_count{job="aiex",outcome="forbidden"}', values: _x30 0+5x25 125+0x30}
    alert_rule_test:
      - {alertname: AiexCallsDenied, eval_time: 30m}
      - alertname: AiexCallsDenied
        eval_time: 53m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning}
            exp_annotations:
              summary: Roles or the policy deny more than six calls a minute.
              runbook_url: docs/runbooks/calls-denied.md
      - {alertname: AiexCallsDenied, eval_time: 75m}
  - interval: 1m
    input_series:
      - {series: 'aiex_audit_sink_failing{job="aiex",instance="a",sink="0"}', values: 1 1 0 1+0x12 0}
      - {series: 'aiex_audit_sink_failing{job="aiex",instance="b",sink="0"}', values: 0+0x20}
    alert_rule_test:
      - {alertname: AiexAuditSinkFailing, eval_time: 12m}
      - alertname: AiexAuditSinkFailing
        eval_time: 14m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning, sink: "0"}
            exp_annotations:
              summary: Audit sink 0 does not get all checkpoints.
              runbook_url: docs/runbooks/audit-log.md
      - {alertname: AiexAuditSinkFailing, eval_time: 17m}
  - interval: 1m
    input_series:
      - {series: 'aiex_audit_spool_bytes{job="aiex",instance="a"}', values: 9000+0x14 2000000+0x12 0}
    alert_rule_test:
      - {alertname: AiexAuditBacklog, eval_time: 24m}
      - alertname: AiexAuditBacklog
        eval_time: 26m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning, instance: a}
            exp_annotations:
              summary: Audit records of a do not reach the replicated log.
              runbook_url: docs/runbooks/audit-log.md
      - {alertname: AiexAuditBacklog, eval_time: 29m}
  - interval: 1m
    input_series:
      - {series: 'aiex_audit_unwritten_total{job="aiex",instance="a"}', values: _x5 1+0x30}
    alert_rule_test:
      - {alertname: AiexAuditRecordsLost, eval_time: 4m}
      - alertname: AiexAuditRecordsLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: aiex, severity: critical, instance: a}
            exp_annotations:
              summary: Node a failed to write audit records.
              runbook_url: docs/runbooks/audit-log.md
      - {alertname: AiexAuditRecordsLost, eval_time: 22m}
  - interval: 1m
    input_series:
      - {series: 'aiex_audit_unwritten_total{job="aiex",instance="a"}', values: 1+0x30 2+0x30}
    alert_rule_test:
      - {alertname: AiexAuditRecordsLost, eval_time: 29m}
      - alertname: AiexAuditRecordsLost
        eval_time: 32m
        exp_alerts:
          - exp_labels: {job: aiex, severity: critical, instance: a}
            exp_annotations:
              summary: Node a failed to write audit records.
              runbook_url: docs/runbooks/audit-log.md
      - {alertname: AiexAuditRecordsLost, eval_time: 48m}
  - interval: 1m
    input_series:
      - {series: 'aiex_shed_total{job="aiex",instance="a",work="lists"}', values: 0+1x20 20+100x10 1020+0x30}
    alert_rule_test:
      - {alertname: AiexOverloaded, eval_time: 20m}
      - alertname: AiexOverloaded
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: aiex, severity: warning, instance: a}
            exp_annotations:
              summary: Node a refuses more than six calls a minute for overload.
              runbook_url: docs/runbooks/overloaded.md
      - {alertname: AiexOverloaded, eval_time: 50m}
