# Add this to /etc/remora/config.yaml on every node.
webhooks:
  - name: slack
    url_from: {file: /etc/remora/slack-url}
    template: /etc/remora/slack.tmpl
    kinds: [recovery_started, recovery_ended, suppressed, paused, resumed]
  - name: alertmanager
    url: https://alertmanager.example.com/api/v2/alerts
    template: /etc/remora/alertmanager.tmpl
    kinds: [finding_appeared, finding_cleared]
