# Alerts for a Keelson cluster. `page` wakes somebody: data cannot be read or written, or soon will not be. `ticket` has time until the
# morning. Each names the page that says what to do. Tested by monitoring_test.py and test_alerts.py in tests/real/operations.
#
# A machine with several cores has each series once for each core, and `without (core)` makes one alert of them.
groups:
  - name: keelson
    rules:
      # An election takes up to four seconds, and is no alarm.
      - alert: KeelsonNoLeader
        expr: max by (job, group) (keelson_raft_is_leader) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }} has no leader: its data can be neither read nor written."
          runbook: docs/node/runbooks/lost-majority.md

      - alert: KeelsonGone
        expr: absent(up{job="keelson"} == 1)
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "No node answers."
          runbook: docs/node/runbooks/lost-majority.md

      - alert: KeelsonNodeDown
        expr: up{job="keelson"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer. One more, and three nodes have no majority."
          runbook: docs/node/runbooks/replace-node.md

      - alert: KeelsonNodeNotReady
        expr: keelson_ready == 0 or keelson_silent_cores > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready or has a silent core. Run `keelsonctl overview`."
          runbook: docs/node/monitoring.md

      - alert: KeelsonDiskFull
        expr: max without (core) (keelson_disk_full) == 1
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: it takes no writes."
          runbook: docs/node/runbooks/full-disk.md

      - alert: KeelsonDiskFullSoon
        expr: min without (core) (predict_linear(keelson_disk_free_bytes[6h], 24 * 3600)) < 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full within a day, if it goes on as in the last six hours."
          runbook: docs/node/runbooks/full-disk.md

      - alert: KeelsonScrubFindsDamage
        expr: sum without (core) (increase(keelson_scrub_errors_total[1h])) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The scrub of {{ $labels.instance }} has found damaged rows. Its log names the replica."
          runbook: docs/node/runbooks/damaged-data.md

      - alert: KeelsonDamageIsNotRepaired
        expr: max without (core) (keelson_damaged_values > 0 or keelson_state_damaged > 0 or keelson_disk_problems > 0)
        for: 30m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has damaged data that it has not repaired. `keelsonctl overview` names it."
          runbook: docs/node/runbooks/damaged-data.md

      - alert: KeelsonOldSecretMayWork
        expr: max without (core) (keelson_reload_failed > 0 or keelson_secrets_differ > 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has failed to reload, or sees nodes with different secrets. Run `keelsonctl overview`."
          runbook: docs/node/runbooks/leaked-secret.md

      - alert: KeelsonPeerLags
        expr: keelson_raft_peer_lag_entries > 10000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.peer }} is {{ $value }} entries behind in {{ $labels.group }} and does not catch up."
          runbook: docs/node/runbooks/replace-node.md

      # Restarts and placement hand the lead over, which is no fault.
      - alert: KeelsonLeadersChange
        expr: |
          sum by (job, group) (increase(keelson_raft_elections_total[15m]) - increase(keelson_raft_handovers_total[15m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }} has had more than five elections in a quarter of an hour: look at its network and disks."
          runbook: docs/node/monitoring.md

      - alert: KeelsonSlowDisk
        expr: max without (core) (histogram_quantile(0.99, rate(keelson_log_sync_seconds_bucket[5m])) > 0.25)
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }} takes more than a quarter of a second, and writes wait for it."
          runbook: docs/node/monitoring.md

      # A short burst leaves the first window before it can page. The second is for a service with few requests.
      - alert: KeelsonRequestsFail
        expr: |
          sum by (job, listener) (rate(keelson_http_failures_total[2m]))
            > 0.01 * sum by (job, listener) (rate(keelson_http_requests_total[2m]))
          or sum by (job, listener) (rate(keelson_http_failures_total[5m]))
            > 0.5 * sum by (job, listener) (rate(keelson_http_requests_total[5m]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "More than one in a hundred requests to {{ $labels.listener }} fails."
          runbook: docs/node/monitoring.md

      - alert: KeelsonConnectionsRefused
        expr: sum without (core) (rate(keelson_http_connections_refused_total[5m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses connections to {{ $labels.listener }}: there are too many."
          runbook: docs/node/monitoring.md
