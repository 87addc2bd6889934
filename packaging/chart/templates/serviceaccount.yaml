{{- if .Values.serviceAccount.create }}
{{- $metadata := include "remora.metadata" (list . "account" "" .Values.serviceAccount.annotations) | fromYaml }}
apiVersion: v1
kind: ServiceAccount
metadata: {{ set $metadata "name" (include "remora.serviceAccount" .) | toJson }}
automountServiceAccountToken: false # Remora does not use the API of Kubernetes
{{- end }}
