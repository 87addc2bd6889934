# Required:
#   remora_package            the deb or the rpm, on the machine that runs Ansible
#   remora_package_sha256     its checksum, from SHA256SUMS of the release
#   remora_server             any database server of the cluster, as HOST:PORT
#   remora_server_password    of remora_server_user; Remora does not store it
#   remora_proxysql_password  of remora_proxysql_user
remora_cluster: main
remora_server_user: root
remora_proxysql: 127.0.0.1:6032
remora_proxysql_user: admin
# The address at which the other nodes reach this one.
remora_address: "{{ ansible_host | default(inventory_hostname) }}"
# Further options of `remora init`, such as [--ca, /etc/mysql/ca.pem]. The durability is
# semi_sync. With two servers, add [--blocked, degrade]; see docs/decide/servers.md.
remora_init_options: []
# True lets Remora fail over. Stop any other failover tool first.
remora_manage: false
