package accounts

import (
	"context"
	"crypto/sha1" //nolint:gosec // see identifiedBy
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// New are Remora's accounts for a cluster that does not have them yet.
type New struct {
	User, Password                       string
	ReplicationUser, ReplicationPassword string
	Host                                 string            // such as %
	Servers                              []*topology.State // all of them must know each privilege

	validatesPasswords bool // MariaDB then refuses hashes
}

// Statements returns the statements that create the accounts on the primary. They contain the
// passwords.
func (a New) Statements() []string {
	return a.statements(sqltext.Quote(a.Password), sqltext.Quote(a.ReplicationPassword))
}

// The marks for the passwords are not valid SQL, so that no account gets one as its password.
const ownMark, replicationMark = "<mysql.password>", "<mysql.replication_password>"

// Template returns the statements with a mark in place of each password, see [Fill].
func (a New) Template() []string { return a.statements(ownMark, replicationMark) }

// Fill puts the passwords into a template.
func Fill(template, own, replication string) string {
	return strings.NewReplacer(ownMark, sqltext.Quote(own), replicationMark, sqltext.Quote(replication)).Replace(template)
}

func (a New) statements(ownLiteral, replicationLiteral string) []string {
	own := sqltext.Quote(a.User) + "@" + sqltext.Quote(a.Host)
	repl := sqltext.Quote(a.ReplicationUser) + "@" + sqltext.Quote(a.Host)
	return []string{
		"CREATE USER " + own + a.identifiedBy(a.Password, ownLiteral),
		"CREATE USER " + repl + a.identifiedBy(a.ReplicationPassword, replicationLiteral),
		"GRANT " + strings.Join(a.privileges(), ", ") + " ON *.* TO " + own,
		"GRANT CREATE ON " + heartbeatSchema + " TO " + own,
		"GRANT REPLICATION SLAVE ON *.* TO " + repl,
	}
}

// identifiedBy gives MariaDB a hash if possible, because it writes the statement to the binary log
// as it is. The password never expires, because then all logins of a failover would fail.
func (a New) identifiedBy(password, literal string) string {
	value := literal
	if a.Servers[0].Flavor == string(gtid.MariaDB) && !a.validatesPasswords {
		once := sha1.Sum([]byte(password))                       //nolint:gosec // mysql_native_password defines it
		value = fmt.Sprintf("PASSWORD '*%X'", sha1.Sum(once[:])) //nolint:gosec // the same
	}
	return " IDENTIFIED BY " + value + " PASSWORD EXPIRE NEVER"
}

// privileges leaves out what one of the servers does not know, because such a GRANT would stop
// replication there.
func (a New) privileges() []string {
	list, revert := slices.Concat(MariaDBBasic, MariaDBSave, MariaDBEvents), RevertPrivileges(a.Servers[0].Flavor)
	if a.Servers[0].Flavor == string(gtid.MySQL) {
		releases := xslices.Map(a.Servers, func(s *topology.State) int { return (&dialect.Reading{State: s}).Release() })
		oldest, newest := slices.Min(releases), slices.Max(releases)
		list = slices.Concat(MySQLBasic, MySQLSave, MySQLClone, []string{"EVENT"})
		switch {
		case oldest >= 80300:
			list = append(slices.Concat(list, MySQLEvents), MySQLTag)
		case oldest >= 80200:
			list = append(list, MySQLEvents...)
		case newest < 80200:
			list = append(list, MySQLEventsBefore82...)
		}
		if oldest < 80017 {
			list = slices.DeleteFunc(list, func(p string) bool { return p == "CLONE_ADMIN" || p == "SYSTEM_USER" })
		}
		if oldest < firstApplier {
			revert[0] = "BINLOG_ADMIN"
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(append(list, revert...))))
}

// Prepare adapts the statements to the primary. It returns an error if an account with one of the
// names exists, unless cfg's account may not read the accounts.
func (a *New) Prepare(ctx context.Context, primary topology.Addr, cfg *session.Config) error {
	s, err := session.Dial(ctx, primary, cfg)
	if err != nil {
		return err
	}
	defer s.Close()
	plugins, err := s.QueryOne(ctx, "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'PASSWORD VALIDATION' "+
		"AND PLUGIN_STATUS = 'ACTIVE'")
	a.validatesPasswords = len(plugins) > 0
	if err != nil {
		return err
	}
	found, err := s.QueryOne(ctx, fmt.Sprintf("SELECT User AS name FROM mysql.user WHERE User IN (%s, %s)",
		sqltext.Quote(a.User), sqltext.Quote(a.ReplicationUser)))
	switch {
	case client.LacksPrivilege(err):
		return nil
	case len(found) > 0:
		return fmt.Errorf("the account %s already exists on %s\nchoose another name with --account",
			found.First()["name"], primary)
	}
	return err
}

// Create runs the statements. It refuses a server that is read-only or has a source, because the
// statements would be errant transactions there.
func (a New) Create(ctx context.Context, primary topology.Addr, cfg *session.Config) error {
	s, err := session.Dial(ctx, primary, cfg)
	if err != nil {
		return err
	}
	defer s.Close()
	r, err := s.Read(ctx)
	if err != nil {
		return err
	}
	switch {
	case r.State.ReadOnly || r.State.IsReplica():
		return fmt.Errorf("%s is not a writable primary", primary)
	case cfg.PublicKeys != "" && !s.Verified():
		return fmt.Errorf("%s did not present the certificate that you accepted", primary)
	}
	hide := strings.NewReplacer(a.Password, "***", a.ReplicationPassword, "***")
	for _, statement := range a.Statements() {
		if err := s.Exec(ctx, statement); err != nil {
			what, _, _ := strings.Cut(statement, " IDENTIFIED")
			return fmt.Errorf("%s: %s", what, hide.Replace(err.Error()))
		}
	}
	return nil
}
