{{- with .Values.voters.recover }}
{{- if $.Release.IsUpgrade }}
{{- fail "voters.recover is only for `helm template`. See docs/start/kubernetes.md#recover-a-fleet." }}
{{- end }}
apiVersion: v1
kind: Pod
{{- $pod := include "remora.podMetadata" (list $ "recover" $.Values.voters (dict)) | fromYaml }}
metadata: {{ include "remora.metadata" (list $ "recover" "-recover") | fromYaml | merge $pod | toJson }}
spec:
  {{- include "remora.pod" (list $ $.Values.voters) | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: recover
      {{- include "remora.image" (list $ $.Values.image) | nindent 6 }}
      args: [fleet, recover, --yes, --config, "/etc/remora/{{ . }}.yaml"]
      env:
        - {name: REMORA_POD, value: "{{ $.Release.Namespace }}/{{ include "remora.fullname" $ }}-recover"}
        {{- include "remora.entries" $.Values.voters.extraEnv | indent 8 }}
      resources: {{ toJson $.Values.voters.resources }}
      securityContext: {{ include "remora.containerSecurity" $ }}
      volumeMounts:
        {{- include "remora.voterMounts" $ | nindent 8 }}
        - {name: data, mountPath: /var/lib/remora}
  volumes:
    {{- include "remora.voterVolumes" $ | nindent 4 }}
    - {name: data, persistentVolumeClaim: {claimName: "data-{{ . }}"}}
{{- end }}
