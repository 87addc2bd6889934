apiVersion: v2
name: remora
description: High availability for MySQL and MariaDB behind ProxySQL
home: https://github.com/remora-ha/remora
type: application
sources: [https://github.com/remora-ha/remora]
keywords: [mysql, mariadb, proxysql, failover]
kubeVersion: ">=1.30.0-0"
# `make release` sets both versions.
version: 1.0.0
appVersion: 1.0.0
