package accounts

import (
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Granted contains the privileges of an account by object, `*.*` for all.
type Granted map[string][]string

var (
	grantLine = regexp.MustCompile(`^GRANT (.+?) ON (?:TABLE |FUNCTION )?(\S+) TO `)
	columns   = regexp.MustCompile(`\([^)]*\)`)
)

// ParseGrants reads SHOW GRANTS. It keeps only privileges and objects, because a line may contain
// the hash of a password.
func ParseGrants(lines sqltext.Result) Granted {
	g := Granted{}
	for _, line := range lines {
		for _, text := range line { // one column, whose name contains the account
			if m := grantLine.FindStringSubmatch(text); m != nil {
				on := strings.ReplaceAll(m[2], "`", "")
				for p := range strings.SplitSeq(columns.ReplaceAllString(m[1], ""), ",") {
					g[on] = append(g[on], strings.ToUpper(strings.TrimSpace(p)))
				}
			}
		}
	}
	return g
}

// Has reports whether the account has a privilege for all objects.
func (g Granted) Has(privilege string) bool { return g.holds("*.*", privilege) }

// on reports whether the account has a privilege for a table, which is named with its schema.
func (g Granted) on(table, privilege string) bool {
	schema, _, _ := strings.Cut(table, ".")
	return g.Has(privilege) || g.holds(schema+".*", privilege) || g.holds(table, privilege)
}

func (g Granted) holds(object, privilege string) bool {
	return slices.Contains(g[object], privilege) || slices.Contains(g[object], "ALL PRIVILEGES")
}

// executable returns the objects of applications whose functions the account may call. ALL on a
// table does not permit that.
func (g Granted) executable() (objects []string) {
	for object, privileges := range g {
		isForAll := strings.HasSuffix(object, ".*") && g.holds(object, "EXECUTE")
		if object != heartbeatSchema && (isForAll || slices.Contains(privileges, "EXECUTE")) {
			objects = append(objects, object)
		}
	}
	slices.Sort(objects)
	return objects
}

// broader maps privileges to others that include them.
var broader = map[string]string{
	// MySQL: privileges that replace SUPER.
	"REPLICATION_SLAVE_ADMIN": "SUPER", "SYSTEM_VARIABLES_ADMIN": "SUPER",
	"CONNECTION_ADMIN": "SUPER", "SET_USER_ID": "SUPER",
	"REPLICATION_APPLIER": "BINLOG_ADMIN",
	// MariaDB before 10.11, where READ_ONLY ADMIN is part of SUPER.
	"READ_ONLY ADMIN": "SUPER",
	// MariaDB before 10.5.9 has no SLAVE MONITOR; later versions accept both names.
	"SLAVE MONITOR": "REPLICA MONITOR", "BINLOG MONITOR": "REPLICATION CLIENT",
}

// Lacking returns the privileges of a list that the account does not have for all objects.
func (g Granted) Lacking(privileges []string) []string {
	return xslices.Filter(privileges, func(p string) bool {
		return !g.Has(p) && (broader[p] == "" || !g.Has(broader[p]))
	})
}

// BasicPrivileges are the global privileges that a recovery needs on a server.
func BasicPrivileges(r *dialect.Reading) []string {
	if r.IsMariaDB() {
		return MariaDBBasic
	}
	return xslices.Filter(MySQLBasic, func(p string) bool { return p != "SYSTEM_USER" || r.Release() >= 80016 })
}

// CopyPrivileges are the global privileges with which Remora examines a new server and replaces
// its data.
func CopyPrivileges(r *dialect.Reading) []string {
	if r.IsMariaDB() {
		return slices.Concat(BasicPrivileges(r), []string{"SELECT"})
	}
	return slices.Concat(BasicPrivileges(r), []string{"SELECT"}, MySQLClone)
}

// Account returns which privileges Remora's account lacks for each purpose, and the statements that
// grant them.
func (g Granted) Account(me string, r *dialect.Reading) doctor.Account {
	a := doctor.Account{Name: FromCurrentUser(me), Missing: map[doctor.Use][]string{}, Grant: map[doctor.Use][]string{}}
	need := map[doctor.Use][]string{
		doctor.UseAlways: BasicPrivileges(r),
		doctor.UseSave:   MariaDBSave, doctor.UseEvents: MariaDBEvents,
		doctor.UseRevert: append([]string{"SELECT"}, RevertPrivileges(r.State.Flavor)...),
	}
	if !r.IsMariaDB() {
		events := MySQLEvents
		if r.Release() < 80200 {
			events = MySQLEventsBefore82
		}
		need[doctor.UseEvents] = events
		need[doctor.UseSave], need[doctor.UseClone] = MySQLSave, MySQLClone
		if r.Release() >= 80300 {
			need[doctor.UseRevert] = append(need[doctor.UseRevert], MySQLTag)
		}
	}
	a.Executes = g.executable()
	for use, privileges := range need {
		if lacks := g.Lacking(privileges); len(lacks) > 0 {
			a.Missing[use] = lacks
			a.Grant[use] = []string{"GRANT " + strings.Join(lacks, ", ") + " ON *.* TO " + a.Name}
		}
	}
	for _, t := range TablesOf(r.State.Flavor) {
		lacks := slices.DeleteFunc(slices.Clone(t.Privileges), func(p string) bool { return g.on(t.Name, p) })
		if len(lacks) > 0 {
			words, use := strings.Join(lacks, ", "), doctor.UseAlways
			if t.Name == heartbeatSchema {
				use = doctor.UseHeartbeat
			}
			a.Missing[use] = append(a.Missing[use], words+" on "+t.Name)
			a.Grant[use] = append(a.Grant[use], "GRANT "+words+" ON "+t.Name+" TO "+a.Name)
		}
	}
	return a
}

// FromCurrentUser writes an account, which the server names USER@HOST, for GRANT.
func FromCurrentUser(me string) string {
	if user, host, hasHost := strings.CutLast(me, "@"); hasHost {
		return Name(user, host)
	}
	return Name(me, "%")
}

// Name writes an account for GRANT.
func Name(user, host string) string { return sqltext.Quote(user) + "@" + sqltext.Quote(host) }
