{{- if .Values.serviceMonitor.enabled }}
{{- $metadata := include "remora.metadata" (list . "monitoring" "") | fromYaml }}
{{- $_ := mergeOverwrite $metadata.labels .Values.serviceMonitor.labels }}
{{/* Each fleet has a job of its own, so that the leader of one cannot hide that another has none. */}}
{{- $job := printf "%s/%s" .Release.Namespace (include "remora.fullname" .) }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels: {{- include "remora.selector" (list . "voter") | nindent 6 }}
  endpoints:
    - port: api
      scheme: https
      interval: 15s
      authorization:
        credentials: {name: {{ include "remora.fullname" . }}-read, key: token}
      tlsConfig:
        serverName: {{ include "remora.service" . }}
        ca:
          secret: {name: {{ include "remora.fullname" . }}-ca, key: ca.crt}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
{{- if .Values.proxysql.metrics.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels: {{- include "remora.selector" (list . "proxy") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: 15s
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}-proxysql}
{{- end }}
{{- if .Values.serviceMonitor.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec: {{- .Files.Get "alerts.yml" | replace "job=\"remora\"" (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
