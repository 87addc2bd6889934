{{- $proxy := list . "proxy" }}
{{- $files := include "remora.proxyFiles" . }}
{{- $metadata := include "remora.metadata" (append $proxy "-proxy") | nindent 2 }}
apiVersion: v1
kind: ConfigMap
metadata: {{- $metadata }}
data: {{- $files | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {{- $metadata }}
  annotations: {{ toJson .Values.proxies.service.annotations }}
spec:
  type: {{ .Values.proxies.service.type }}
  selector: {{- include "remora.selector" $proxy | nindent 4 }}
  ports:
    - {name: mysql, port: 3306, targetPort: 6033}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- $metadata }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "remora.selector" $proxy | nindent 6 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- $metadata }}
spec:
  replicas: {{ .Values.proxies.replicas }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {{- include "remora.selector" $proxy | nindent 6 }}
  template:
    metadata:
      labels: {{- include "remora.labels" $proxy | nindent 8 }}
        remora-agent: {{ quote .Release.Name }}
      annotations: {{ merge (dict "checksum/config" (sha256sum $files)) .Values.proxies.podAnnotations | toJson }}
    spec:
      {{- include "remora.pod" (list . .Values.proxies) | nindent 6 }}
      {{- include "remora.spread" $proxy | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.proxies.terminationGracePeriodSeconds }}
      initContainers:
        - name: remora
          image: {{ include "remora.image" . }}
          args: [init, container, /opt/remora, --proxysql-config, /etc/remora/proxysql.cnf]
          resources: {{ toJson .Values.proxies.resources }}
          securityContext: {{ include "remora.containerSecurity" . }}
          volumeMounts:
            - {name: remora, mountPath: /opt/remora}
            - {name: config, mountPath: /etc/remora, readOnly: true}
            - {name: secrets, mountPath: /etc/remora-secrets, readOnly: true}
      containers:
        # ProxySQL and its agent share a container, so that the proxy cannot outlive the agent.
        - name: proxysql
          image: "{{ .Values.proxysql.image.repository }}:{{ .Values.proxysql.image.tag }}"
          command: [/opt/remora/remora, proxy, supervise, --config, /etc/remora/config.yaml, --]
          args: [proxysql, -f, --no-version-check, -c, /opt/remora/proxysql.cnf, -D, /var/lib/proxysql]
          env:
            {{- include "remora.podEnv" . | nindent 12 }}
            - {name: STATE_DIRECTORY, value: /var/lib/proxysql/remora}
          ports:
            - {name: mysql, containerPort: 6033}
            - {name: health, containerPort: 3030}
          startupProbe:
            tcpSocket: {port: 6033}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /health/live, port: 3030}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: 3030}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.proxies.resources }}
          securityContext: {{ include "remora.containerSecurity" . }}
          volumeMounts:
            - {name: remora, mountPath: /opt/remora, readOnly: true}
            - {name: config, mountPath: /etc/remora, readOnly: true}
            - {name: secrets, mountPath: /etc/remora-secrets, readOnly: true}
            - {name: data, mountPath: /var/lib/proxysql}
            - {name: run, mountPath: /run/remora}
      volumes:
        - {name: remora, emptyDir: {}}
        - {name: data, emptyDir: {}}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: config, configMap: {name: {{ .Release.Name }}-proxy}}
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: {name: {{ .Release.Name }}-agent}
              - secret: {name: {{ .Release.Name }}-ca, items: [{key: ca.crt, path: ca.crt}]}
              - secret:
                  name: {{ quote .Values.accounts.proxiesSecret }}
                  items:
                    {{- range include "remora.proxyKeys" . | fromJsonArray }}
                    - {key: {{ quote . }}, path: "accounts/{{ . }}"}
                    {{- end }}
