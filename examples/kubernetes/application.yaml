# An application with a proxy of its own, as a native sidecar. The same pod works in a Deployment.
# The names are for the release "remora" in the same namespace. See docs/start/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: application-proxysql
data:
  # There is no mysql_servers, because the agent adds the servers.
  application.cnf: |
    admin_variables={
      admin_credentials="admin:${file:/etc/remora-secrets/proxysql-admin}"
      stats_credentials="stats:${file:/etc/remora-secrets/proxysql-admin}"
      mysql_ifaces="127.0.0.1:6032"
      pgsql_ifaces="127.0.0.1:6132"
    }
    pgsql_variables={ interfaces="127.0.0.1:6133"; monitor_password="${file:/etc/remora-secrets/proxysql-admin}" }
    mysql_variables={
      interfaces="127.0.0.1:6033"
      threads=1
      server_version="5.5.5-10.11.14-MariaDB"
      monitor_enabled=false
      monitor_password="${file:/etc/remora-secrets/proxysql-admin}" # it can log in to the admin interface
      connect_timeout_server_max=20000
    }
    mysql_users=({username="app", password="${file:/etc/remora-secrets/accounts/app}", default_hostgroup=10})
---
apiVersion: batch/v1
kind: Job
metadata:
  name: application
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {remora-client: remora, remora-agent: remora} # for the network policy, and for advice
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60 # for the application, and then for the proxy
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: application
          image: mariadb:10.11
          command: [mariadb, -h127.0.0.1, -P6033, -uapp, -e, "SELECT NOW()"]
          env:
            - {name: MYSQL_PWD, valueFrom: {secretKeyRef: {name: remora-accounts, key: app}}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      initContainers:
        - name: remora
          image: ghcr.io/remora-ha/remora:1.0.0
          args: [init, container, /opt/remora, --proxysql-config, /etc/remora/application.cnf]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: remora, mountPath: /opt/remora}
            - {name: remora-config, mountPath: /etc/remora, readOnly: true}
            - {name: remora-secrets, mountPath: /etc/remora-secrets, readOnly: true}
        - name: proxysql
          restartPolicy: Always # it starts before the application, and stops after it
          image: proxysql/proxysql:3.0.14
          command: [/opt/remora/remora, proxy, supervise, --config, /etc/remora/sidecar.yaml, --]
          args: [proxysql, -f, --no-version-check, -c, /opt/remora/proxysql.cnf, -D, /var/lib/proxysql]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: REMORA_POD, value: $(POD_NAMESPACE)/$(POD_NAME)}
            - {name: STATE_DIRECTORY, value: /var/lib/proxysql/remora}
          startupProbe:
            httpGet: {path: /health/ready, port: 3030}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: /health/ready, port: 3030}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /health/live, port: 3030}
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: remora, mountPath: /opt/remora, readOnly: true}
            - {name: remora-config, mountPath: /etc/remora, readOnly: true}
            - {name: remora-secrets, mountPath: /etc/remora-secrets, readOnly: true}
            - {name: remora-data, mountPath: /var/lib/proxysql}
            - {name: remora-run, mountPath: /run/remora}
      volumes:
        - {name: remora, emptyDir: {}}
        - {name: remora-data, emptyDir: {}}
        - {name: remora-run, emptyDir: {medium: Memory}}
        - name: remora-config
          projected:
            sources: [configMap: {name: remora-proxy}, configMap: {name: application-proxysql}]
        - name: remora-secrets
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: remora-agent}
              - secret: {name: remora-ca, items: [{key: ca.crt, path: ca.crt}]}
              - secret:
                  name: remora-accounts
                  items: # the agent's account, and the users that this application needs
                    - {key: remora_agent, path: accounts/remora_agent}
                    - {key: app, path: accounts/app}
