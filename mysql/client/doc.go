// Package client connects to MySQL and MariaDB servers with go-sql-driver/mysql.
//
// It adds three things to the driver. A goroutine reads from each connection, also from an idle
// one, because Remora has to know immediately when a server dies. Answers are limited in size,
// because any program can register as a replica. Logins to a frozen server share their connections,
// so that the server does not block this host.
package client
