# The file of a voter only initialises a new fleet. This job applies it to an existing one. It is
# repeated, because a new seed or account is accepted only after the voters have restarted.
{{- $spec := include "remora.applySpec" . }}
{{- $hash := print $spec (include "remora.voterFiles" .) | sha256sum | trunc 8 }}
apiVersion: batch/v1
kind: Job
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" "helm.sh/hook-delete-policy" "before-hook-creation" }}
metadata: {{- include "remora.metadata" (list . "apply" (print "-apply-" $hash) $hook) | nindent 2 }}
spec: {{- $spec | nindent 2 }}

{{- define "remora.applySpec" -}}
backoffLimit: 6
ttlSecondsAfterFinished: 600
template:
  metadata: {{- include "remora.podMetadata" (list . "apply" .Values.voters (dict)) | nindent 4 }}
  spec:
    {{- include "remora.pod" (list . .Values.voters) | nindent 4 }}
    restartPolicy: Never
    containers:
      - name: apply
        {{- include "remora.image" (list . .Values.image) | nindent 8 }}
        args: [config, apply, --config, /etc/remora/{{ include "remora.fullname" . }}-0.yaml]
        env:
          - {name: USER, value: helm}
          {{- include "remora.entries" .Values.voters.extraEnv | indent 10 }}
        resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: {{ include "remora.containerSecurity" . }}
        volumeMounts: {{- include "remora.voterMounts" . | nindent 10 }}
    volumes: {{- include "remora.voterVolumes" . | nindent 6 }}
{{- end }}
