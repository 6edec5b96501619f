# A whole configuration for Prometheus. See docs/operating/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules.yaml

scrape_configs:
  - job_name: tierkv # The rules and the dashboard select this name
    static_configs:
      # One entry for each cluster, with the metrics-listen of all its nodes.
      - targets: ["10.0.0.1:8093", "10.0.0.2:8093", "10.0.0.3:8093"]
        labels:
          cluster: main
