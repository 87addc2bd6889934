# Three MariaDB servers that Remora drains before their pods stop. The names are for the release
# "remora" in the same namespace, and for the cluster "main". See docs/start/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: db
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a pod becomes ready only after Remora has reached it
  selector: {app: db}
  ports: [{name: mysql, port: 3306}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: db
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: db}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
spec:
  serviceName: db
  replicas: 3
  podManagementPolicy: Parallel # after an outage, no pod can become ready without the others
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db, remora-client: remora}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 300 # for the drain and the shutdown together
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: db}
      initContainers:
        - name: remora
          image: ghcr.io/remora-ha/remora:1.0.0
          args: [init, container, /opt/remora]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: remora, mountPath: /opt/remora}]
      containers:
        - name: db
          image: mariadb:10.11
          command: [sh, -ec]
          args:
            - |
              data=/var/lib/mysql/data
              [ -d $data ] || mariadb-install-db --datadir=$data --skip-test-db --auth-root-socket-user=mysql
              exec mariadbd --datadir=$data --socket=/run/mysqld/mysqld.sock --skip-name-resolve \
                --server-id=10${HOSTNAME##*-} --report-host=$HOSTNAME.db --read-only \
                --log-bin=binlog --relay-log=relay --log-slave-updates --binlog-format=ROW \
                --sync-binlog=1 --gtid-strict-mode --secure-file-priv=/tmp # SQL must not read the token
          env:
            - {name: REMORA_NODES, value: "remora-0.remora,remora-1.remora,remora-2.remora"}
            - {name: REMORA_CA, value: /etc/remora/ca.crt}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - /opt/remora/remora server drain main $HOSTNAME.db:3306 --token-file /etc/remora/token
                    --end-reads-after 30s --phase-timeout 2m --reason 'the pod stops'
          # The next pod stops only after this one has caught up. A postStart hook would not work:
          # DNS gets the address of a pod only after that hook.
          startupProbe:
            exec:
              command:
                - sh
                - -c
                - /opt/remora/remora server undrain main $HOSTNAME.db:3306 --token-file /etc/remora/token
                  || { test $? -ne 8 || sleep 30; exit 1; } # wait after a failed operation
            periodSeconds: 3
            timeoutSeconds: 120
            failureThreshold: 1000000000 # a problem of Remora must never restart a database
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
            - {name: run, mountPath: /run/mysqld}
            - {name: tmp, mountPath: /tmp}
            - {name: remora, mountPath: /opt/remora, readOnly: true}
            - {name: remora-token, mountPath: /etc/remora, readOnly: true}
      volumes:
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: remora, emptyDir: {}}
        - name: remora-token
          projected:
            defaultMode: 0440
            sources: # optional, so that a database also starts without Remora
              - secret: {name: remora-drain, optional: true}
              - secret: {name: remora-ca, optional: true, items: [{key: ca.crt, path: ca.crt}]}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 4Gi}
