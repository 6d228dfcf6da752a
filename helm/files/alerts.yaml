# Alerts for the nodes that Prometheus scrapes as the job "aiex".
groups:
  - name: aiex
    rules:
      - alert: AiexUnavailable
        # No node that is scraped sees a quorum and a leader for every shard.
        expr: |-
          label_replace(absent(
            aiex_cluster_quorum{job="aiex"} == 1 and aiex_cluster_shards_without_leader{job="aiex"} == 0
          ), "job", "aiex", "", "")
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Aiex has no quorum, or shards without a leader. Sessions wait.
          runbook_url: docs/runbooks/lost-quorum.md
      - alert: AiexNodeDown
        expr: max by (job) (aiex_cluster_nodes_silent{job="aiex"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node of Aiex does not answer the others.
          runbook_url: docs/runbooks/node-down.md
      - alert: AiexUnderReplicated
        expr: min by (job) (aiex_cluster_shards_under_replicated{job="aiex"}) > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards lack a copy. One more failure stops them."
          runbook_url: docs/runbooks/lost-disk.md
      - alert: AiexDiskFilling
        expr: aiex_disk_available_bytes{job="aiex"} / aiex_disk_size_bytes{job="aiex"} < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left.
          runbook_url: docs/runbooks/grow-disks.md
      - alert: AiexBackupStale
        # A node forgets its last backup when it restarts; Prometheus does not.
        expr: |-
          group by (job) (up{job="aiex"} offset 10800s) unless
          time() - max by (job) (max_over_time(aiex_backup_last_success_timestamp_seconds{job="aiex"}[10800s])) < 10800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No backup of Aiex was taken for {{ humanizeDuration 10800.0 }}.
          runbook_url: docs/runbooks/backup.md
      - alert: AiexMovesPaused
        expr: max by (job) (aiex_cluster_moves_paused{job="aiex"}) == 1
        for: 120m
        labels: {severity: warning}
        annotations:
          summary: Moves are still off, so Aiex replaces no lost copy.
          runbook_url: docs/runbooks/moves-paused.md
      - alert: AiexProviderFailing
        # What callers cause does not count.
        expr: |-
          sum by (job, target) (rate(aiex_llm_attempts_total{job="aiex",
            outcome!~"ok|bad_request|unsupported|context_too_long|caller_ended|budget|limit|offline"}[15m]))
          / sum by (job, target) (rate(aiex_llm_attempts_total{job="aiex"}[15m])) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Most calls of {{ $labels.target }} fail.
          runbook_url: docs/runbooks/provider-failing.md
      - alert: AiexTokensRefused
        # A single expired token is normal.
        expr: |-
          sum by (job) (rate(aiex_rpc_seconds_count{job="aiex", code="unauthenticated"}[15m])
            or rate(aiex_gateway_refused_callers_total{job="aiex", code="unauthenticated"}[15m])) * 60 > 6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Aiex refuses more than six calls a minute for their tokens.
          runbook_url: docs/runbooks/tokens-refused.md
      - alert: AiexCallsDenied
        # The metrics have different labels, so `or` keeps the series of all.
        expr: |-
          sum by (job) (rate(aiex_rpc_seconds_count{job="aiex", code="permission_denied"}[15m])
            or rate(aiex_gateway_refused_callers_total{job="aiex", code="permission_denied"}[15m])
            or rate(aiex_gateway_seconds_count{job="aiex", outcome="forbidden"}[15m])) * 60 > 6
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Roles or the policy deny more than six calls a minute.
          runbook_url: docs/runbooks/calls-denied.md
      - alert: AiexAuditSinkFailing
        expr: max by (job, sink) (aiex_audit_sink_failing{job="aiex"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Audit sink {{ $labels.sink }} does not get all checkpoints.
          runbook_url: docs/runbooks/audit-log.md
      - alert: AiexAuditBacklog
        # 1 MiB is the lowest audit.spool_bytes_max. A healthy node empties its spool within a second.
        expr: aiex_audit_spool_bytes{job="aiex"} >= 1048576
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Audit records of {{ $labels.instance }} do not reach the replicated log.
          runbook_url: docs/runbooks/audit-log.md
      - alert: AiexAuditRecordsLost
        # The counter appears with the first loss, which `increase` does not see.
        expr: |-
          increase(aiex_audit_unwritten_total{job="aiex"}[15m]) > 0 or (aiex_audit_unwritten_total{job="aiex"} > 0
            unless last_over_time(aiex_audit_unwritten_total{job="aiex"}[15m] offset 15m))
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.instance }} failed to write audit records.
          runbook_url: docs/runbooks/audit-log.md
      - alert: AiexOverloaded
        expr: sum by (job, instance) (rate(aiex_shed_total{job="aiex"}[15m])) * 60 > 6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} refuses more than six calls a minute for overload.
          runbook_url: docs/runbooks/overloaded.md
