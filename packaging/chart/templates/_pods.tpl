{{/* The names of all objects begin with this. */}}
{{- define "remora.fullname" -}}
{{ default .Release.Name .Values.fullnameOverride }}
{{- end }}

{{- define "remora.instance" -}}
app.kubernetes.io/name: {{ default "remora" .Values.nameOverride | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* These two take (list $ COMPONENT). */}}
{{- define "remora.selector" -}}
{{ include "remora.instance" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "remora.labels" -}}
{{- $root := first . }}
{{- $labels := include "remora.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $_ = set $labels "app.kubernetes.io/version" (default $root.Chart.AppVersion $root.Values.image.tag | splitList "@" | first | trunc 63) }}
{{- $_ = set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_" | trunc 63) }}
{{- merge $labels $root.Values.commonLabels | toYaml }}
{{- end }}

{{/* It takes (list $ COMPONENT SUFFIX), or (list $ COMPONENT SUFFIX ANNOTATIONS). */}}
{{- define "remora.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "remora.fullname" $root) (index . 2) | quote }}
namespace: {{ quote $root.Release.Namespace }}
labels: {{- include "remora.labels" (slice . 0 2) | nindent 2 }}
{{- with merge (dict) (index (append . (dict)) 3) $root.Values.commonAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* It takes (list $ COMPONENT VALUES ANNOTATIONS), with the values of the voters or of the proxies. */}}
{{- define "remora.podMetadata" -}}
{{- $values := index . 2 -}}
labels: {{- merge (include "remora.labels" (slice . 0 2) | fromYaml) $values.podLabels | toYaml | nindent 2 }}
annotations: {{ merge (dict) (last .) $values.podAnnotations (first .).Values.commonAnnotations | toJson }}
{{- end }}

{{/* It takes (list $ IMAGE), and returns the keys of a container. */}}
{{- define "remora.image" -}}
{{- $root := first . }}
{{- $image := last . }}
{{- $repository := $image.repository }}
{{- with $root.Values.global.imageRegistry }}
{{- $repository = printf "%s/%s" . (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" $repository "") }}
{{- end -}}
image: {{ printf "%s:%s" $repository (default $root.Chart.AppVersion $image.tag) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
{{- end }}

{{- define "remora.serviceAccount" -}}
{{- $account := .Values.serviceAccount }}
{{- default (ternary (include "remora.fullname" .) "default" $account.create) $account.name }}
{{- end }}

{{/* It takes a list that may be empty, and returns its entries for another list. */}}
{{- define "remora.entries" -}}
{{- range . }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "remora.containerSecurity" -}}
{readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}

{{/* It takes (list $ VALUES), with the values of the voters or of the proxies. */}}
{{- define "remora.pod" -}}
{{- $all := (first .).Values -}}
serviceAccountName: {{ include "remora.serviceAccount" (first .) | quote }}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson $all.podSecurityContext }}
{{- range $key, $value := merge (pick $all "imagePullSecrets" "hostAliases") (pick (last .) "nodeSelector" "tolerations" "priorityClassName") }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* It takes (list $ COMPONENT VALUES). Nodes need not have a zone, so the default is only a preference. */}}
{{- define "remora.spread" -}}
topologySpreadConstraints:
{{- with (last .).topologySpreadConstraints }}
{{- include "remora.entries" . | indent 2 }}
{{- else }}
{{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - topologyKey: {{ . }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "remora.selector" (initial $) | nindent 8 }}
{{- end }}
{{- end }}
{{- end }}

{{/* It adds the rule of voters.onePerNode to voters.affinity. */}}
{{- define "remora.voterAffinity" -}}
{{- $affinity := deepCopy .Values.voters.affinity }}
{{- if .Values.voters.onePerNode }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $voters := dict "matchLabels" (include "remora.selector" (list . "voter") | fromYaml) }}
{{- $rules := append (dig "podAntiAffinity" $required list $affinity) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $voters) }}
{{- $_ := mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $rules)) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{- define "remora.podEnv" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: REMORA_POD, value: "{{ .Release.Namespace }}/$(POD_NAME)"}
{{- end }}

{{- define "remora.voterMounts" -}}
- {name: config, mountPath: /etc/remora, readOnly: true}
- {name: fleet, mountPath: /etc/remora-secrets/fleet, readOnly: true}
- {name: accounts, mountPath: /etc/remora-secrets/accounts, readOnly: true}
{{- include "remora.entries" .Values.voters.extraVolumeMounts }}
{{- end }}

{{- define "remora.voterVolumes" -}}
{{- $name := include "remora.fullname" . -}}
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
{{- include "remora.entries" .Values.voters.extraVolumes }}
{{- end }}
