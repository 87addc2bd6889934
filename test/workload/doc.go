// Package workload generates schemas, rows and transactions from a seed. It uses no server.
//
// The files in styles/ imitate the tables and the work of applications. Those in features/ use the
// features of the servers, and columns.go has the column types. In these files, a statement ends
// with a semicolon at the end of a line, and three kinds of lines begin a part:
//
//	-- subject NAME [SERVER]                 tables and their initial rows
//	-- more [SERVER]                         more of these, for some servers
//	-- work [SERVER] [refusal=CAUSE]         one transaction, after the settings of its session
//
// SERVER is mariadb or mysql. A refusal on a subject applies to all its work. values.go has the
// words that begin with a dollar sign.
package workload
