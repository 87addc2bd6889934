# How Prometheus scrapes Remora. docs/operate/monitoring.md says where the two files come from.
scrape_configs:
  - job_name: remora # the alert rules need this name
    scheme: https # http for a fleet without `secret` and `tls`
    authorization:
      credentials_file: /etc/prometheus/remora.token
    tls_config:
      ca_file: /etc/prometheus/remora-ca.pem
    static_configs:
      - targets: [10.0.0.11:3030, 10.0.0.12:3030, 10.0.0.13:3030] # every sidecar

rule_files:
  - /etc/prometheus/remora-alerts.yml # examples/prometheus/alerts.yml
