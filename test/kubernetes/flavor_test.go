//go:build kubernetes

package kubernetes

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var isMySQL = os.Getenv("REMORA_FLAVOR") == "mysql"

// byFlavor chooses the text for the database pods.
func byFlavor(mariaDB, mysql string) string {
	if isMySQL {
		return mysql
	}
	return mariaDB
}

var (
	databaseImage = byFlavor(cmp.Or(os.Getenv("MARIADB_IMAGE"), exampleMariaDB), cmp.Or(os.Getenv("MYSQL_IMAGE"), "mysql:8.4"))
	sqlClient     = byFlavor("mariadb", "mysql")
	// semiSync begins the names of the primary's variables.
	semiSync = byFlavor("rpl_semi_sync_master", "rpl_semi_sync_source")
)

const guidePage = "start/kubernetes.md"

func (c *cluster) read(path string) string {
	text, err := os.ReadFile(path)
	must(c.t, err)
	return string(text)
}

// block returns the first block of code that begins with a text, on a page of the documentation.
func (c *cluster) block(page, begin string) string {
	pattern := regexp.MustCompile("(?s)```\\w+\n *(" + regexp.QuoteMeta(begin) + ".*?)```")
	match := pattern.FindStringSubmatch(c.read("../../docs/" + page))
	if match == nil {
		c.t.Fatalf("%s has no block that begins with %q", page, begin)
	}
	return match[1]
}

// startScript returns the pairs of replacements that start small servers from databases.yaml.
func (c *cluster) startScript() []string {
	const small = " --innodb-buffer-pool-size=32M "
	if !isMySQL {
		const install = "mariadb-install-db --datadir=$data --skip-test-db "
		return []string{
			install + "--auth-root-socket-user=mysql",
			cmp.Or(os.Getenv("MARIADB_INSTALL"), install+"--auth-root-authentication-method=normal"),
			"--gtid-strict-mode", "--gtid-strict-mode" + small + "--innodb-log-file-size=4M",
		}
	}
	old := regexp.MustCompile(`(?s)( +)data=/var/lib/mysql/data.*?the token`).FindStringSubmatch(c.read(examples + "databases.yaml"))
	script, indent := strings.TrimSpace(c.block(guidePage, "data=/var/lib/mysql/data")), old[1]
	script = strings.ReplaceAll(script, "mysqld --", "mysqld"+small+"--innodb-redo-log-capacity=8M --")
	return []string{old[0], indent + strings.ReplaceAll(script, "\n", "\n"+indent)}
}

// remoraAccounts returns the statements of the documentation, with … for each password.
func (c *cluster) remoraAccounts() string {
	if !isMySQL {
		return c.block(guidePage, "-- On the primary, MariaDB")
	}
	return c.block("reference/privileges.md", "-- On the primary, MySQL") + c.block("optional/agents.md", "-- On the primary, MySQL")
}

// startOfReplication returns the statements of the documentation, with … for the password.
func (c *cluster) startOfReplication() string {
	text := c.block("start/empty-servers.md", "-- On db2 and db3, "+byFlavor("MariaDB", "MySQL"))
	return strings.ReplaceAll(text, "10.0.1.21", "db-0.db")
}

// flavorValues returns the arguments of Helm that the guide adds for MySQL.
func (c *cluster) flavorValues() []string {
	if !isMySQL {
		return nil
	}
	var keys strings.Builder
	for _, pod := range []string{"db-0", "db-1", "db-2"} {
		const show = "cd /var/lib/mysql/data && cat public_key.pem server-cert.pem"
		keys.WriteString(c.kubectl("exec "+pod+" -c db -- sh -c", show) + "\n")
	}
	file := filepath.Join(c.t.TempDir(), "keys.pem")
	must(c.t, os.WriteFile(file, []byte(keys.String()), 0o600))
	return []string{`--set-file=files.keys\.pem=` + file, "--set=config.mysql.public_keys=/etc/remora/keys.pem",
		"--set-string=config.mysql.replication_tls=on,proxysql.variables.server_version=" + c.sql("db-0", "SELECT VERSION()")}
}
