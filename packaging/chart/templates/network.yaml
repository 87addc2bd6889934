{{- /* `helm upgrade --reuse-values` has no value for raft. */}}
{{- if or .Values.networkPolicy.enabled (ne (toString .Values.networkPolicy.raft) "false") }}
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
        {{- /* A recovery is refused while it can reach a voter. */}}
        - podSelector:
            matchLabels: {{- include "remora.selector" (list . "recover") | nindent 14 }}
    {{- if not .Values.networkPolicy.enabled }}
    - ports: [{port: 3030}, {port: 1, endPort: 3029}, {port: 3032, endPort: 65535}]
    {{- else }}
    - ports: [{port: 3030}]
      from:
        - podSelector:
            matchLabels: {{- include "remora.instance" . | nindent 14 }}
        - podSelector:
            matchLabels: {remora-client: {{ quote (include "remora.fullname" .) }}}
        {{- range .Values.networkPolicy.apiFrom }}
        - {{ toJson . }}
        {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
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
