{{/* This file creates nothing. It rejects what the schema cannot. */}}
{{- $name := include "remora.fullname" . }}
{{- $config := .Values.config }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) }}
{{- fail "The name of the release, or fullnameOverride, must begin with a letter, have no dot, and have at most 40 characters." }}
{{- end }}
{{- if not $config.clusters }}
{{- fail "config.clusters is empty. Add a cluster with its seeds and hostgroups; see examples/kubernetes/values.yaml." }}
{{- end }}
{{- range list "node" "nodes" "join" "role" "data_dir" "secret" "tls" }}
{{- if or (hasKey $config .) (hasKey $.Values.proxies.config .) }}
{{- fail (printf "Remove `%s` from config and proxies.config: the chart takes care of it." .) }}
{{- end }}
{{- end }}
{{- $accounts := include "remora.proxyKeys" . | fromJsonArray }}
{{- range regexFindAll "/etc/remora-secrets/accounts/[\\w.-]+" (include "remora.proxyFiles" .) -1 }}
{{- if not (has (base .) $accounts) }}
{{- fail (printf "The agents need %s. Add its key to accounts.proxiesKeys, or change proxies.config." .) }}
{{- end }}
{{- end }}
{{- $privileged := list }}
{{- range append (values (default dict $config.mysql.accounts)) $config.mysql }}
{{- $privileged = concat $privileged (list .user .replication_user) }}
{{- end }}
{{- range compact $privileged }}
{{- if has . $accounts }}
{{- fail (printf "The proxies must not get the password of %s. Use other accounts for agents and applications." .) }}
{{- end }}
{{- end }}
{{- if ne (len $accounts) (len (uniq $accounts)) }}
{{- fail "proxysql.users contains an account twice, or that of the agents." }}
{{- end }}
{{- if lt (sub .Values.proxies.terminationGracePeriodSeconds .Values.proxies.drainSeconds) 20 }}
{{- fail "proxies.terminationGracePeriodSeconds must be at least 20 more than proxies.drainSeconds." }}
{{- end }}
{{- if and .Values.certManager.enabled (not .Values.certManager.issuerRef.name) }}
{{- fail "certManager.issuerRef.name is required with certManager.enabled." }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $fixed := dig "metadata" "annotations" dict (first (default (list dict) .spec.volumeClaimTemplates)) }}
{{- $have := int (get $fixed "remora/voters") }}
{{- $want := int $.Values.voters.replicas }}
{{- if and $have (ne $have $want) }}
{{- $kubectl := printf "kubectl -n %s" $.Release.Namespace }}
{{- $steps := list (printf "The fleet has %d voters, and nothing was changed. To get %d, do this:" $have $want) }}
{{- range untilStep $want $have 1 }}
{{- $steps = append $steps (printf "%s exec %s-0 -- remora node remove %s-%d --yes" $kubectl $name $name .) }}
{{- end }}
{{- $steps = append $steps (printf "%s delete statefulset %s --cascade=orphan" $kubectl $name) }}
{{- $steps = append $steps "Repeat this upgrade, with --no-hooks and without --wait." }}
{{- range untilStep $want $have 1 }}
{{- $steps = append $steps (printf "%s delete pvc data-%s-%d" $kubectl $name .) }}
{{- end }}
{{- if gt $want $have }}
{{/* An old voter accepts the certificates of the new ones only after it has read its new file. */}}
{{- range reverse (until $have) }}
{{- $steps = append $steps (printf "%s delete pod %s-%d" $kubectl $name .) }}
{{- $steps = append $steps (printf "%s wait --for=create pod/%s-%d" $kubectl $name .) }}
{{- $steps = append $steps (printf "%s wait --for=condition=Ready --timeout=5m pod/%s-%d" $kubectl $name .) }}
{{- end }}
{{- end }}
{{- $steps = append $steps "If you have also changed config, upgrade once more with hooks." }}
{{- fail (join "\n  " $steps) }}
{{- end }}
{{- if and $have (ne (get $fixed "remora/cert-manager") (toString $.Values.certManager.enabled)) }}
{{- fail "certManager.enabled cannot change in a running fleet. See docs/start/kubernetes.md#replace-credentials." }}
{{- end }}
{{- end }}
