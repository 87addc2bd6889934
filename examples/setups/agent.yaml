# A ProxySQL on an application host, with voters elsewhere. See docs/optional/agents.md.
role: agent
join: [10.0.0.11:3030, 10.0.0.12:3030, 10.0.0.13:3030]
data_dir: /var/lib/remora
lease: {file: /run/remora/lease}
agent:
  token: {file: /etc/remora/agent-token}
  ca: /etc/remora/remora-ca.pem
mysql:
  user: remora_agent
  password: {file: /etc/remora/mysql}
proxysql:
  admin: 127.0.0.1:6032
  password: {file: /etc/remora/proxysql}
