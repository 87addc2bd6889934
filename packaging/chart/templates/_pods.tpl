{{/* These two take (list $ COMPONENT). */}}
{{- define "remora.selector" -}}
app.kubernetes.io/name: remora
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "remora.labels" -}}
{{ include "remora.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* It takes (list $ COMPONENT SUFFIX). */}}
{{- define "remora.metadata" -}}
name: {{ print (first .).Release.Name (last .) | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "remora.labels" (initial .) | nindent 2 }}
{{- end }}

{{- define "remora.image" -}}
{{ printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) | quote }}
{{- end }}

{{- define "remora.containerSecurity" -}}
{readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}

{{/* It takes (list $ VALUES), with the values of the voters or of the proxies. */}}
{{- define "remora.pod" -}}
{{- $all := (first .).Values -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson $all.podSecurityContext }}
{{- range $key, $value := merge (pick $all "imagePullSecrets" "hostAliases") (pick (last .) "nodeSelector" "tolerations" "priorityClassName") }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* It takes (list $ COMPONENT). Nodes need not have a zone, so this is only a preference. */}}
{{- define "remora.spread" -}}
topologySpreadConstraints:
{{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "remora.selector" $ | nindent 8 }}
{{- end }}
{{- end }}

{{- define "remora.podEnv" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: REMORA_POD, value: "{{ .Release.Namespace }}/$(POD_NAME)"}
{{- end }}

{{- define "remora.voterMounts" -}}
- {name: config, mountPath: /etc/remora, readOnly: true}
- {name: fleet, mountPath: /etc/remora-secrets/fleet, readOnly: true}
- {name: accounts, mountPath: /etc/remora-secrets/accounts, readOnly: true}
{{- end }}

{{- define "remora.voterVolumes" -}}
{{- $name := .Release.Name -}}
- name: config
  configMap: {name: {{ $name }}-voters}
- name: accounts
  secret: {secretName: {{ quote .Values.accounts.votersSecret }}, defaultMode: 288} # 0440
- name: fleet
  projected:
    defaultMode: 288
    sources:
      - secret: {name: {{ $name }}-ca, items: [{key: ca.crt, path: ca.crt}]}
      {{- range list "agent" "drain" "read" }}
      - secret: {name: {{ $name }}-{{ . }}, items: [{key: token, path: {{ . }}-token}]}
      {{- end }}
      {{- if .Values.certManager.enabled }}
      {{- range until (int .Values.voters.replicas) }}
      - secret:
          name: {{ $name }}-voter-{{ . }}
          items: [{key: tls.crt, path: {{ . }}.crt}, {key: tls.key, path: {{ . }}.key}]
      {{- end }}
      {{- else }}
      - secret: {name: {{ $name }}-voters}
      {{- end }}
{{- end }}
