# `helm test` runs this pod. It succeeds if the fleet has a leader, and all clusters are healthy.
{{- $name := include "remora.fullname" . }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $pod := include "remora.podMetadata" (list . "test" .Values.voters $hook) | fromYaml }}
apiVersion: v1
kind: Pod
metadata: {{- include "remora.metadata" (list . "test" "-test") | fromYaml | merge $pod | toYaml | nindent 2 }}
spec:
  {{- include "remora.pod" (list . .Values.voters) | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: status
      {{- include "remora.image" (list . .Values.image) | nindent 6 }}
      args: [status, --token-file, /etc/remora-secrets/token]
      env:
        - {name: REMORA_NODES, value: {{ include "remora.apis" . | quote }}}
        - {name: REMORA_CA, value: /etc/remora-secrets/ca.crt}
      resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
      securityContext: {{ include "remora.containerSecurity" . }}
      volumeMounts: [{name: secrets, mountPath: /etc/remora-secrets, readOnly: true}]
  volumes:
    - name: secrets
      projected:
        defaultMode: 288 # 0440
        sources:
          - secret: {name: {{ $name }}-read}
          - secret: {name: {{ $name }}-ca, items: [{key: ca.crt, path: ca.crt}]}
