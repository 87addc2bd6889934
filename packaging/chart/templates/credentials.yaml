{{/*
Existing Secrets keep their values. `helm template` cannot look them up, so its Secrets are
immutable: Kubernetes then rejects new values, which would separate new pods from the running ones.
Otherwise they are mutable, because a kubelet keeps serving an immutable Secret that was replaced.
*/}}
{{- if .Values.credentials.generate }}
{{- $canLookUp := not (empty (lookup "v1" "Secret" .Release.Namespace "")) }}
{{- $secrets := dict }}
{{- range list "agent" "drain" "read" }}
{{- $_ := set $secrets . (dict "token" (randAlphaNum 43 | b64enc)) }}
{{- end }}
{{- $_ := set $secrets.agent "proxysql-admin" (randAlphaNum 32 | b64enc) }}

{{- if not .Values.certManager.enabled }}
{{/* The key of the authority is not stored, so it signs for the largest possible fleet. */}}
{{- $days := 36500 }}
{{- $ca := genCAWithKey (printf "Remora fleet %s" (include "remora.fullname" .)) $days (genPrivateKey "ecdsa") }}
{{- $voters := dict "ca" (b64enc $ca.Cert) }}
{{- range until 7 }}
{{- $names := include "remora.voterNames" (list $ .) | fromJsonArray }}
{{- $pair := genSignedCertWithKey (first $names) (list "127.0.0.1") $names $days $ca (genPrivateKey "ecdsa") }}
{{- $_ = set $voters (printf "%d.crt" .) (b64enc $pair.Cert) }}
{{- $_ = set $voters (printf "%d.key" .) (b64enc $pair.Key) }}
{{- end }}
{{- $_ = set $secrets "voters" $voters }}
{{- end }}

{{- range keys $secrets }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s" (include "remora.fullname" $) .) }}
{{- if $old }}
{{- $_ = set $secrets . $old.data }}
{{- end }}
{{- end }}
{{- with $secrets.voters }}
{{- $_ = set $secrets "ca" (dict "ca.crt" .ca) }}
{{- end }}

{{- range $suffix, $data := $secrets }}
---
apiVersion: v1
kind: Secret
{{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false" }}
metadata: {{- include "remora.metadata" (list $ "credentials" (print "-" $suffix) $keep) | nindent 2 }}
{{- if not $canLookUp }}
immutable: true
{{- end }}
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
