{{- with .Values.voters.recover }}
{{- if $.Release.IsUpgrade }}
{{- fail "voters.recover is only for `helm template`. See docs/start/kubernetes.md#recover-a-fleet." }}
{{- end }}
apiVersion: v1
kind: Pod
metadata: {{- include "remora.metadata" (list $ "recover" "-recover") | nindent 2 }}
spec:
  {{- include "remora.pod" (list $ $.Values.voters) | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: recover
      image: {{ include "remora.image" $ }}
      args: [fleet, recover, --yes, --config, "/etc/remora/{{ . }}.yaml"]
      env: [{name: REMORA_POD, value: "{{ $.Release.Namespace }}/{{ $.Release.Name }}-recover"}]
      resources: {{ toJson $.Values.voters.resources }}
      securityContext: {{ include "remora.containerSecurity" $ }}
      volumeMounts:
        {{- include "remora.voterMounts" $ | nindent 8 }}
        - {name: data, mountPath: /var/lib/remora}
  volumes:
    {{- include "remora.voterVolumes" $ | nindent 4 }}
    - {name: data, persistentVolumeClaim: {claimName: "data-{{ . }}"}}
{{- end }}
