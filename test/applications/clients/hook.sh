#!/bin/sh
# What orchestrator calls around a change of the primary, to set ProxySQL: hook.sh close|open HOST:ADMIN-PORT...
what=$1
shift
admin() { mariadb --skip-ssl -h "${1%:*}" -P "${1##*:}" -u cluster -pcluster-secret -N -e "$2"; }

case $what in
close) change="UPDATE mysql_servers SET status = 'OFFLINE_SOFT' WHERE hostgroup_id = 10" ;;
open)
	change="DELETE FROM mysql_servers WHERE hostgroup_id = 10;
		INSERT INTO mysql_servers (hostgroup_id, hostname, port) VALUES (10, '$ORC_SUCCESSOR_HOST', $ORC_SUCCESSOR_PORT)"
	;;
esac

update() {
	admin "$1" "$change; LOAD MYSQL SERVERS TO RUNTIME"
	[ "$what" = close ] || return 0
	for _ in 1 2 3 4 5 6 7 8 9 10; do # transactions get a second to end
		[ "$(admin "$1" "SELECT SUM(ConnUsed) FROM stats_mysql_connection_pool WHERE hostgroup = 10")" != 0 ] || break
		sleep 0.1
	done
}

for proxy; do
	update "$proxy" &
done
wait
