#!/bin/sh
# What orchestrator calls around a change of the primary, to set ProxySQL: hook.sh close|open ADMIN-PORT...
what=$1
shift
admin() { mariadb --skip-ssl -h 127.0.0.1 -P "$1" -u admin -padmin -N -e "$2"; }

case $what in
close) change="UPDATE mysql_servers SET status = 'OFFLINE_SOFT' WHERE hostgroup_id = 10" ;;
open)
	change="DELETE FROM mysql_servers WHERE hostgroup_id = 10;
		INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (10, '$ORC_SUCCESSOR_HOST', $ORC_SUCCESSOR_PORT)"
	;;
esac
for port; do
	admin "$port" "$change; LOAD MYSQL SERVERS TO RUNTIME"
done
[ "$what" = close ] || exit 0

for _ in 1 2 3 4 5 6 7 8 9 10; do # transactions get a second to end
	used=0
	for port; do
		used=$((used + $(admin "$port" "SELECT SUM(ConnUsed) FROM stats_mysql_connection_pool WHERE hostgroup = 10")))
	done
	[ "$used" -gt 0 ] || break
	sleep 0.1
done
