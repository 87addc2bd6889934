{{- define "remora.service" -}}
{{ include "remora.fullname" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The addresses of all APIs, separated by commas. */}}
{{- define "remora.apis" -}}
{{- range until (int .Values.voters.replicas) -}}
{{ if . }},{{ end }}{{ include "remora.fullname" $ }}-{{ . }}.{{ include "remora.service" $ }}:3030
{{- end }}
{{- end }}

{{/* It takes (list $ ORDINAL), and returns the names in a voter's certificate as JSON. */}}
{{- define "remora.voterNames" -}}
{{- $service := include "remora.service" (first .) }}
{{- $pod := printf "%s-%d" (include "remora.fullname" (first .)) (last .) }}
{{- list $pod (printf "%s.%s" $pod (include "remora.fullname" (first .))) (printf "%s.%s" $pod $service) $service "localhost" | toJson }}
{{- end }}

{{/* It takes (list $ ORDINAL), and returns the keys that the chart sets for a voter. */}}
{{- define "remora.voterConfig" -}}
{{- $root := first . }}
{{- $n := last . }}
{{- $config := $root.Values.config }}
node: {{ include "remora.fullname" $root }}-{{ $n }}
nodes:
{{- range until (max $root.Values.voters.replicas (add1 $n) | int) }}
{{- $host := printf "%s-%d.%s" (include "remora.fullname" $root) . (include "remora.service" $root) }}
  - {name: {{ include "remora.fullname" $root }}-{{ . }}, api: "{{ $host }}:3030", raft: "{{ $host }}:3031", witness: true}
{{- end }}
data_dir: /var/lib/remora/data
raft: {listen: ":3031"}
tls:
  ca: /etc/remora-secrets/fleet/ca.crt
  cert: /etc/remora-secrets/fleet/{{ $n }}.crt
  key: /etc/remora-secrets/fleet/{{ $n }}.key
api:
  listen: ":3030"
  hosts: {{ concat (include "remora.voterNames" . | fromJsonArray) (dig "api" "hosts" list $config) | toJson }}
  role_tokens:
  {{- range list "agent" "drain" "read" }}
    {{ . }}: {file: /etc/remora-secrets/fleet/{{ . }}-token}
  {{- end }}
mysql:
  password: {file: /etc/remora-secrets/accounts/{{ $config.mysql.user }}}
  replication_password: {file: /etc/remora-secrets/accounts/{{ $config.mysql.replication_user }}}
{{- end }}

{{/* Each possible voter has a file, in case GitOps applies this although it cannot remove pods. */}}
{{- define "remora.voterFiles" -}}
{{- $files := deepCopy .Values.files }}
{{- range until 7 }}
{{- $config := mergeOverwrite (deepCopy $.Values.config) (include "remora.voterConfig" (list $ .) | fromYaml) }}
{{- $_ := set $files (printf "%s-%d.yaml" (include "remora.fullname" $) .) (toYaml $config) }}
{{- end }}
{{- toYaml $files }}
{{- end }}

{{/* The keys that the chart sets for an agent. ProxySQL gets the last 5 s to stop. */}}
{{- define "remora.agentConfig" -}}
role: agent
join: {{ include "remora.apis" . | splitList "," | toJson }}
api: {listen: ":3030"}
data_dir: /var/lib/proxysql/remora
lease: {file: /run/remora/lease}
agent:
  token: {file: /etc/remora-secrets/token}
  ca: /etc/remora-secrets/ca.crt
  leave_timeout: {{ sub .Values.proxies.terminationGracePeriodSeconds (add .Values.proxies.drainSeconds 5) }}s
mysql:
  password: {file: /etc/remora-secrets/accounts/{{ .Values.proxies.config.mysql.user }}}
proxysql:
  admin: "127.0.0.1:6032"
  password: {file: /etc/remora-secrets/proxysql-admin}
  drain_time: {{ .Values.proxies.drainSeconds }}s
{{- end }}

{{/* It turns a dictionary into a group of libconfig. */}}
{{- define "remora.group" -}}
{ {{- range $key, $value := . }} {{ $key }}={{ toRawJson $value }};{{ end }} }
{{- end }}

{{/* There is no mysql_servers, because the agent adds the servers. */}}
{{/* The accounts of the monitors can log in to the admin interface, even if the monitors are off. */}}
{{- define "remora.proxysqlConfig" -}}
{{- $password := "${file:/etc/remora-secrets/proxysql-admin}" -}}
admin_variables={
  admin_credentials="admin:{{ $password }}"
  stats_credentials="stats:{{ $password }}"
  mysql_ifaces="127.0.0.1:6032"
  pgsql_ifaces="127.0.0.1:6132"
  {{- if .metrics.enabled }}
  restapi_enabled=true
  restapi_port=6070
  {{- end }}
}
pgsql_variables={ interfaces="127.0.0.1:6133"; monitor_password="{{ $password }}" }
mysql_variables={{ include "remora.group" (mergeOverwrite (dict "interfaces" "0.0.0.0:6033" "monitor_password" $password) .variables) }}
mysql_users=(
{{- range $n, $user := .users }}{{ if $n }},{{ end }}
  {{ include "remora.group" (set (deepCopy $user) "password" (printf "${file:/etc/remora-secrets/accounts/%s}" $user.username)) }}
{{- end }}
)
mysql_query_rules=(
{{- range $n, $rule := .queryRules }}{{ if $n }},{{ end }}
  {{- $quoted := deepCopy $rule }}{{/* ProxySQL puts these texts between double quotes in SQL. */}}
  {{- range $key, $text := pick $rule "match_digest" "match_pattern" "replace_pattern" "error_msg" "OK_msg" }}
  {{- $_ := set $quoted $key (replace `"` `""` $text) }}
  {{- end }}
  {{ include "remora.group" $quoted }}
{{- end }}
)
{{ end }}

{{/* sidecar.yaml is for a proxy in the pod of an application, which stops before it. */}}
{{- define "remora.proxyFiles" -}}
{{- $voters := deepCopy .Values.config }}
{{- $inherited := set (pick $voters "lease" "log") "mysql" (pick $voters.mysql "tls" "public_keys") }}
{{- $agent := mergeOverwrite $inherited (deepCopy .Values.proxies.config) (include "remora.agentConfig" . | fromYaml) }}
{{- $sidecar := mergeOverwrite (deepCopy $agent) (dict "proxysql" (dict "drain_time" "0s")) }}
{{- $files := deepCopy .Values.files }}
{{- $_ := set $files "config.yaml" (toYaml $agent) }}
{{- $_ = set $files "sidecar.yaml" (toYaml $sidecar) }}
{{- $_ = set $files "proxysql.cnf" (include "remora.proxysqlConfig" .Values.proxysql) }}
{{- toYaml $files }}
{{- end }}

{{/* The keys of accounts.proxiesSecret that the proxies get, as JSON. */}}
{{- define "remora.proxyKeys" -}}
{{- $keys := prepend .Values.accounts.proxiesKeys .Values.proxies.config.mysql.user }}
{{- range .Values.proxysql.users }}
{{- $keys = append $keys .username }}
{{- end }}
{{- toJson $keys }}
{{- end }}
