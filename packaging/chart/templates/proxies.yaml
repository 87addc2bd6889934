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
{{- $service := .Values.proxies.service }}
{{- $serviceMetadata := include "remora.metadata" (list . "proxy" "-proxy" $service.annotations) | fromYaml }}
{{- $_ := merge $serviceMetadata.labels $service.labels }}
metadata: {{- toYaml $serviceMetadata | nindent 2 }}
spec:
  {{- omit $service "annotations" "labels" "port" "nodePort" | toYaml | nindent 2 }}
  selector: {{- include "remora.selector" $proxy | nindent 4 }}
  ports:
    - {name: mysql, port: {{ $service.port }}, targetPort: 6033{{ with $service.nodePort }}, nodePort: {{ . }}{{ end }}}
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
    {{- $pod := include "remora.podMetadata" (list . "proxy" .Values.proxies (dict "checksum/config" (sha256sum $files))) | fromYaml }}
    {{- $_ := set $pod.labels "remora-agent" (include "remora.fullname" .) }}
    metadata: {{- toYaml $pod | nindent 6 }}
    spec:
      {{- include "remora.pod" (list . .Values.proxies) | nindent 6 }}
      {{- include "remora.spread" (append $proxy .Values.proxies) | nindent 6 }}
      affinity: {{ toJson .Values.proxies.affinity }}
      terminationGracePeriodSeconds: {{ .Values.proxies.terminationGracePeriodSeconds }}
      initContainers:
        - name: remora
          {{- include "remora.image" (list . .Values.image) | nindent 10 }}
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
          {{- include "remora.image" (list . .Values.proxysql.image) | nindent 10 }}
          command: [/opt/remora/remora, proxy, supervise, --config, /etc/remora/config.yaml, --]
          args: [proxysql, -f, --no-version-check, -c, /opt/remora/proxysql.cnf, -D, /var/lib/proxysql]
          env:
            {{- include "remora.podEnv" . | nindent 12 }}
            - {name: STATE_DIRECTORY, value: /var/lib/proxysql/remora}
            {{- include "remora.entries" .Values.proxies.extraEnv | indent 12 }}
          ports:
            - {name: mysql, containerPort: 6033}
            - {name: health, containerPort: 3030}
            {{- if .Values.proxysql.metrics.enabled }}
            - {name: metrics, containerPort: 6070}
            {{- end }}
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
            {{- include "remora.entries" .Values.proxies.extraVolumeMounts | indent 12 }}
      volumes:
        {{- include "remora.entries" .Values.proxies.extraVolumes | indent 8 }}
        - {name: remora, emptyDir: {}}
        - {name: data, emptyDir: {}}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: config, configMap: {name: {{ include "remora.fullname" . }}-proxy}}
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: {name: {{ include "remora.fullname" . }}-agent}
              - secret: {name: {{ include "remora.fullname" . }}-ca, items: [{key: ca.crt, path: ca.crt}]}
              - secret:
                  name: {{ quote .Values.accounts.proxiesSecret }}
                  items:
                    {{- range include "remora.proxyKeys" . | fromJsonArray }}
                    - {key: {{ quote . }}, path: "accounts/{{ . }}"}
                    {{- end }}
