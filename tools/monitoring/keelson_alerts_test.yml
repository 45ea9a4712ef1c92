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

  - name: Balancers that are told 503 by followers are no failing requests.
    interval: 10s
    input_series:
      - series: 'keelson_http_answers_total{job="keelson", instance="a", listener="s3", code="5xx"}'
        values: 0+100x90
      - series: 'keelson_http_answers_total{job="keelson", instance="a", listener="s3", code="2xx"}'
        values: 0+10x90
      - series: 'keelson_probe_requests_total{job="keelson", instance="a", listener="s3", probe="leader", code="503"}'
        values: 0+100x90
      - series: 'keelson_http_answers_total{job="keelson", instance="a", listener="sqs", code="5xx"}'
        values: 0+1x90
      - series: 'keelson_http_answers_total{job="keelson", instance="a", listener="sqs", code="2xx"}'
        values: 0+10x90
    alert_rule_test:
      - eval_time: 14m
        alertname: KeelsonRequestsFail
        exp_alerts:
          - exp_labels: {severity: page, job: keelson, listener: sqs}
            exp_annotations:
              summary: "More than one in a hundred requests to sqs fails."
              runbook: docs/node/monitoring.md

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
