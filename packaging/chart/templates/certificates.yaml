{{- if .Values.certManager.enabled }}
{{- range until (int .Values.voters.replicas) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "remora.metadata" (list $ "credentials" (printf "-voter-%d" .)) | nindent 2 }}
spec:
  secretName: {{ include "remora.fullname" $ }}-voter-{{ . }}
  secretTemplate:
    labels: {{- include "remora.instance" $ | nindent 6 }}
  issuerRef: {{ toJson $.Values.certManager.issuerRef }}
  commonName: {{ include "remora.fullname" $ }}-{{ . }}
  dnsNames: {{ include "remora.voterNames" (list $ .) }}
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
{{- end }}
---
# Clients take ca.crt from this Secret. Its certificate names no voter, so it permits nothing.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "remora.metadata" (list $ "credentials" "-ca") | nindent 2 }}
spec:
  secretName: {{ include "remora.fullname" . }}-ca
  secretTemplate:
    labels: {{- include "remora.instance" . | nindent 6 }}
  issuerRef: {{ toJson .Values.certManager.issuerRef }}
  dnsNames: [unused.{{ include "remora.service" . }}]
{{- end }}
