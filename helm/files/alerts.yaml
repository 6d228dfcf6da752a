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
