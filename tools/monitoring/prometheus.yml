# Prometheus for a Keelson cluster. Each node needs --metrics-listen, at an address that Prometheus reaches.
#
#   prometheus --config.file=prometheus.yml
#
# Tested by tests/real/operations/monitoring_test.py.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - keelson_alerts.yml

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ["127.0.0.1:9093"]

scrape_configs:
  - job_name: keelson
    static_configs:
      - targets: ["10.0.0.1:9100", "10.0.0.2:9100", "10.0.0.3:9100"]
