# Three voters without ProxySQL. They monitor the database servers and decide.
apiVersion: v1
kind: ConfigMap
metadata:
  name: remora-voter
data:
  # `node` is missing, so each voter uses the name of its pod.
  config.yaml: |
    nodes:
      - {name: remora-0, raft: "remora-0.remora:3031", api: "remora-0.remora:3030", witness: true}
      - {name: remora-1, raft: "remora-1.remora:3031", api: "remora-1.remora:3030", witness: true}
      - {name: remora-2, raft: "remora-2.remora:3031", api: "remora-2.remora:3030", witness: true}
    api: {listen: "0.0.0.0:3030"}
    raft: {listen: "0.0.0.0:3031"}
    data_dir: /var/lib/remora/data
    secret: {file: /etc/remora-secrets/secret}
    mysql:
      user: remora
      password: {file: /etc/remora-secrets/mysql}
      replication_user: repl
      replication_password: {file: /etc/remora-secrets/replication}
    log: {format: json}
    clusters:
      main:
        seeds: ["db1.example.com:3306"]
        hostgroups: {writer: 10, reader: 20}
        policy: {durability: semi_sync}
---
apiVersion: v1
kind: Service
metadata:
  name: remora
spec:
  clusterIP: None
  publishNotReadyAddresses: true # voters must find each other before they are ready
  selector: {app: remora}
  ports:
    - {name: api, port: 3030}
    - {name: raft, port: 3031}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: remora
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: remora}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: remora
spec:
  serviceName: remora
  replicas: 3 # a change does not add or remove voters; see README.md
  podManagementPolicy: Parallel # a new fleet starts when all voters are running
  minReadySeconds: 10
  selector:
    matchLabels: {app: remora}
  template:
    metadata:
      labels: {app: remora}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: remora}
      containers:
        - name: remora
          image: ghcr.io/remora-ha/remora:1.0.0
          command: [/usr/bin/remora, run, --config, /etc/remora/config.yaml]
          ports:
            - {name: api, containerPort: 3030}
            - {name: raft, containerPort: 3031}
          livenessProbe:
            httpGet: {path: /health/live, port: 3030, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: 3030, scheme: HTTPS}
            periodSeconds: 2
          resources: # without a CPU limit, because a throttled voter misses reports
            requests: {cpu: 250m, memory: 128Mi}
            limits: {memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/remora, readOnly: true}
            - {name: secrets, mountPath: /etc/remora-secrets, readOnly: true}
            - {name: data, mountPath: /var/lib/remora}
      volumes:
        - name: config
          configMap: {name: remora-voter}
        - name: secrets
          secret: {secretName: remora-voter, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 4Gi} # saved transactions take up to 2 GiB
