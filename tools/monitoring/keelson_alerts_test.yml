# What promtool tries on the rules: promtool test rules keelson_alerts_test.yml
rule_files:
  - keelson_alerts.yml
evaluation_interval: 10s

tests:
  - name: An election is no alarm, and a group that stays without a leader is one.
    interval: 10s
    input_series:
      - series: 'keelson_raft_is_leader{job="keelson", instance="a", group="g0"}'
        values: 1 1 0 0 0 0 0 0 0 0
      - series: 'keelson_raft_is_leader{job="keelson", instance="b", group="g0"}'
        values: 0 0 0 1 0 0 0 0 0 0
    alert_rule_test:
      - {eval_time: 50s, alertname: KeelsonNoLeader}
      - eval_time: 80s
        alertname: KeelsonNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: keelson, group: g0}
            exp_annotations:
              summary: "g0 has no leader: its data can be neither read nor written."
              runbook: docs/node/runbooks/lost-majority.md

  - name: Requests that keep failing are an alarm, however few they are. A short burst is none.
    interval: 10s
    input_series:
      - {series: 'keelson_http_requests_total{job="keelson", listener="s3"}', values: 0+10x90}
      - {series: 'keelson_http_failures_total{job="keelson", listener="s3"}', values: 0x50 10+10x9 100x30}
      - {series: 'keelson_http_requests_total{job="keelson", listener="sqs"}', values: 0+10x90}
      - {series: 'keelson_http_failures_total{job="keelson", listener="sqs"}', values: 0+1x90}
      - {series: 'keelson_http_requests_total{job="keelson", listener="dynamodb"}', values: 0x19 1x19 2x19 3x19 4x19}
      - {series: 'keelson_http_failures_total{job="keelson", listener="dynamodb"}', values: 0x19 1x19 2x19 3x19 4x19}
    alert_rule_test:
      - eval_time: 14m
        alertname: KeelsonRequestsFail
        exp_alerts:
          - exp_labels: {severity: page, job: keelson, listener: sqs}
            exp_annotations:
              summary: "More than one in a hundred requests to sqs fails."
              runbook: docs/node/monitoring.md
          - exp_labels: {severity: page, job: keelson, listener: dynamodb}
            exp_annotations:
              summary: "More than one in a hundred requests to dynamodb fails."
              runbook: docs/node/monitoring.md

  - name: Handovers are no alarm, and other elections are one.
    interval: 1m
    input_series:
      - {series: 'keelson_raft_elections_total{job="keelson", group="g0"}', values: 0+1x15}
      - {series: 'keelson_raft_handovers_total{job="keelson", group="g0"}', values: 0+1x15}
      - {series: 'keelson_raft_elections_total{job="keelson", group="g1"}', values: 0+2x15}
      - {series: 'keelson_raft_handovers_total{job="keelson", group="g1"}', values: 0+1x15}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="KeelsonLeadersChange"})
        eval_time: 15m
        exp_samples: [{labels: '{group="g1"}', value: 1}]

  - name: Each fault of a machine is one alert, whichever cores have it.
    interval: 1m
    input_series:
      - {series: 'up{job="keelson", instance="a"}', values: 1x40}
      - {series: 'keelson_silent_cores{instance="a"}', values: 1x40}
      - {series: 'keelson_disk_full{instance="a"}', values: 1x40}
      - {series: 'keelson_disk_full{instance="a", core="1"}', values: 1x40}
      - {series: 'keelson_scrub_errors_total{instance="a", core="1"}', values: 0+1x40}
      - {series: 'keelson_damaged_values{instance="a"}', values: 2x40}
      - {series: 'keelson_state_damaged{instance="a", core="1"}', values: 1x40}
      - {series: 'keelson_reload_failed{instance="a"}', values: 1x40}
      - {series: 'keelson_reload_failed{instance="a", core="1"}', values: 1x40}
      - {series: 'keelson_raft_peer_lag_entries{instance="a", core="1", group="g1", peer="n2"}', values: 20000x40}
      - {series: 'keelson_log_sync_seconds_bucket{instance="a", core="1", le="1"}', values: 0+9x40}
      - {series: 'keelson_log_sync_seconds_bucket{instance="a", core="1", le="+Inf"}', values: 0+9x40}
      - {series: 'keelson_http_connections_refused_total{instance="a", listener="s3"}', values: 0+1x40}
      - {series: 'keelson_http_connections_refused_total{instance="a", listener="s3", core="1"}', values: 0+1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="KeelsonNodeNotReady"}', value: 1}
          - {labels: '{alertname="KeelsonDiskFull"}', value: 1}
          - {labels: '{alertname="KeelsonScrubFindsDamage"}', value: 1}
          - {labels: '{alertname="KeelsonDamageIsNotRepaired"}', value: 1}
          - {labels: '{alertname="KeelsonOldSecretMayWork"}', value: 1}
          - {labels: '{alertname="KeelsonPeerLags"}', value: 1}
          - {labels: '{alertname="KeelsonSlowDisk"}', value: 1}
          - {labels: '{alertname="KeelsonConnectionsRefused"}', value: 1}

  - name: A disk that fills is told of while there is time.
    interval: 10m
    input_series:
      - series: 'keelson_disk_free_bytes{job="keelson", instance="a"}'
        values: 100000000000-1000000000x60
      - series: 'keelson_disk_free_bytes{job="keelson", instance="b"}'
        values: 100000000000-100000000x60
    alert_rule_test:
      - eval_time: 8h
        alertname: KeelsonDiskFullSoon
        exp_alerts:
          - exp_labels: {severity: ticket, job: keelson, instance: a}
            exp_annotations:
              summary: "The disk of a is full within a day, if it goes on as in the last six hours."
              runbook: docs/node/runbooks/full-disk.md
