{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "remora.metadata" (list . "voter" "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "remora.selector" (list . "voter") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 3031}]
      from:
        - podSelector:
            matchLabels: {{- include "remora.selector" (list . "voter") | nindent 14 }}
    - ports: [{port: 3030}]
      from:
        - podSelector:
            matchLabels: {{- include "remora.instance" . | nindent 14 }}
        - podSelector:
            matchLabels: {remora-client: {{ quote (include "remora.fullname" .) }}}
        {{- range .Values.networkPolicy.apiFrom }}
        - {{ toJson . }}
        {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "remora.metadata" (list . "proxy" "-proxy") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "remora.selector" (list . "proxy") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- with .Values.networkPolicy.mysqlFrom }}
    - {ports: [{port: 6033}], from: {{ toJson . }}}
    {{- end }}
    {{- with .Values.networkPolicy.apiFrom }}
    - {ports: [{port: 3030}], from: {{ toJson . }}}
    {{- end }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - {ports: [{port: 6070}], from: {{ toJson . }}}
    {{- end }}
{{- end }}
