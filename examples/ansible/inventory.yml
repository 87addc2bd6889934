# Three hosts with ProxySQL, and three database servers.
remora:
  hosts:
    node1: {ansible_host: 10.0.0.11}
    node2: {ansible_host: 10.0.0.12}
    node3: {ansible_host: 10.0.0.13}
  vars:
    remora_package: remora_1.0.0_amd64.deb
    remora_package_sha256: copy it from SHA256SUMS
    remora_server: 10.0.1.21:3306
databases:
  hosts:
    db1: {ansible_host: 10.0.1.21}
    db2: {ansible_host: 10.0.1.22}
    db3: {ansible_host: 10.0.1.23}
