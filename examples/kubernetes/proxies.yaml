# ProxySQL and its agent run in one container, so that the proxy cannot outlive the agent.
apiVersion: v1
kind: ConfigMap
metadata:
  name: remora-agent
data:
  config.yaml: |
    role: agent
    join: ["remora-0.remora:3030", "remora-1.remora:3030", "remora-2.remora:3030"]
    api: {listen: "0.0.0.0:3030"}
    data_dir: /var/lib/remora/data
    lease: {file: /run/remora/lease}
    agent:
      token: {file: /etc/remora-secrets/token}
      ca: /etc/remora-secrets/ca.pem
    mysql:
      user: remora_agent
      password: {file: /etc/remora-secrets/mysql}
    proxysql:
      admin: "127.0.0.1:6032"
      password: {file: /etc/remora-secrets/proxysql}
      drain_time: 10s
    log: {format: json}
---
apiVersion: v1
kind: Service
metadata:
  name: proxysql
spec:
  selector: {app: proxysql}
  ports:
    - {name: mysql, port: 3306, targetPort: 6033}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proxysql
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: proxysql}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxysql
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: proxysql}
  template:
    metadata:
      labels: {app: proxysql}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30 # more than proxysql.drain_time
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: proxysql}
      containers:
        - name: proxysql
          image: proxysql/proxysql:3.0.12
          command: [/opt/remora/usr/bin/remora, proxy, supervise, --config, /etc/remora/config.yaml, --]
          args: [proxysql, -f, -c, /etc/remora-secrets/proxysql.cnf, -D, /var/lib/proxysql]
          ports:
            - {name: mysql, containerPort: 6033}
            - {name: health, containerPort: 3030}
          livenessProbe:
            httpGet: {path: /health/live, port: 3030}
            periodSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: 3030}
            periodSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: remora, mountPath: /opt/remora, readOnly: true}
            - {name: config, mountPath: /etc/remora, readOnly: true}
            - {name: secrets, mountPath: /etc/remora-secrets, readOnly: true}
            - {name: data, mountPath: /var/lib/remora}
            - {name: run, mountPath: /run/remora}
            - {name: proxysql, mountPath: /var/lib/proxysql}
      volumes:
        - name: remora
          image: {reference: "ghcr.io/remora-ha/remora:1.0.0"}
        - name: config
          configMap: {name: remora-agent}
        - name: secrets
          secret: {secretName: remora-agent, defaultMode: 0440}
        - name: data
          emptyDir: {}
        - name: run
          emptyDir: {medium: Memory}
        - name: proxysql
          emptyDir: {}
