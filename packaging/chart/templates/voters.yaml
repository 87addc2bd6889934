{{- $voter := list . "voter" }}
{{- $files := include "remora.voterFiles" . }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "remora.metadata" (append $voter "-voters") | nindent 2 }}
data: {{- $files | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "remora.metadata" (append $voter "") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # voters must find each other before they are ready
  selector: {{- include "remora.selector" $voter | nindent 4 }}
  ports:
    - {name: api, port: 3030}
    - {name: raft, port: 3031}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "remora.metadata" (append $voter "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "remora.selector" $voter | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "remora.metadata" (append $voter "") | nindent 2 }}
spec:
  serviceName: {{ quote (include "remora.fullname" .) }}
  replicas: {{ .Values.voters.replicas }}
  podManagementPolicy: Parallel # a new fleet starts when all voters are running
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "remora.selector" $voter | nindent 6 }}
  template:
    metadata:
      {{- include "remora.podMetadata" (list . "voter" .Values.voters (dict "checksum/config" (sha256sum $files))) | nindent 6 }}
    spec:
      {{- include "remora.pod" (list . .Values.voters) | nindent 6 }}
      {{- include "remora.spread" (append $voter .Values.voters) | nindent 6 }}
      affinity: {{ include "remora.voterAffinity" . }}
      containers:
        - name: remora
          {{- include "remora.image" (list . .Values.image) | nindent 10 }}
          args: [run]
          env:
            {{- include "remora.podEnv" . | nindent 12 }}
            - {name: REMORA_CONFIG, value: /etc/remora/$(POD_NAME).yaml}
            # Commands in this pod also work without DNS.
            - {name: REMORA_NODES, value: "127.0.0.1:3030,{{ include "remora.apis" . }}"}
            {{- include "remora.entries" .Values.voters.extraEnv | indent 12 }}
          ports:
            - {name: api, containerPort: 3030}
            - {name: raft, containerPort: 3031}
          livenessProbe:
            httpGet: {path: /health/live, port: 3030, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: 3030, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.voters.resources }}
          securityContext: {{ include "remora.containerSecurity" . }}
          volumeMounts:
            {{- include "remora.voterMounts" . | nindent 12 }}
            - {name: data, mountPath: /var/lib/remora}
      volumes: {{- include "remora.voterVolumes" . | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        # Kubernetes rejects a change here. That protects the fleet when checks.yaml cannot look it
        # up.
        annotations:
          remora/voters: {{ quote .Values.voters.replicas }}
          remora/cert-manager: {{ quote .Values.certManager.enabled }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.voters.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.voters.storage }}}
