# Values for the Helm chart. See docs/start/kubernetes.md.
config:
  clusters:
    main:
      seeds: ["db-0.db:3306", "db-1.db:3306", "db-2.db:3306"]
      hostgroups: {writer: 10, reader: 20}
  discovery:
    allow: ["db-?.db"]
proxysql:
  variables:
    server_version: 5.5.5-10.11.14-MariaDB # as your servers announce it
  users:
    - {username: app, default_hostgroup: 10}
