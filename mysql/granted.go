package mysql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// granted contains the privileges of an account by object, `*.*` for all.
type granted map[string][]string

var (
	grantLine = regexp.MustCompile(`^GRANT (.+?) ON (?:TABLE |FUNCTION )?(\S+) TO `)
	columns   = regexp.MustCompile(`\([^)]*\)`)
)

// parseGrants reads SHOW GRANTS. It keeps only privileges and objects, because a line may contain
// the hash of a password.
func parseGrants(lines sqltext.Result) granted {
	g := granted{}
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

// has reports whether the account has a privilege for all objects.
func (g granted) has(privilege string) bool { return g.holds("*.*", privilege) }

// on reports whether the account has a privilege for a table, which is named with its schema.
func (g granted) on(table, privilege string) bool {
	schema, _, _ := strings.Cut(table, ".")
	return g.has(privilege) || g.holds(schema+".*", privilege) || g.holds(table, privilege)
}

func (g granted) holds(object, privilege string) bool {
	return slices.Contains(g[object], privilege) || slices.Contains(g[object], "ALL PRIVILEGES")
}

// executable returns the objects of applications whose functions the account may call. ALL on a
// table does not permit that.
func (g granted) executable() (objects []string) {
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
	// MariaDB before 10.11, where READ_ONLY ADMIN is part of SUPER.
	"READ_ONLY ADMIN": "SUPER",
	// MariaDB before 10.5.9 has no SLAVE MONITOR; later versions accept both names.
	"SLAVE MONITOR": "REPLICA MONITOR", "BINLOG MONITOR": "REPLICATION CLIENT",
}

// lacking returns the privileges of a list that the account does not have for all objects.
func (g granted) lacking(privileges []string) []string {
	return xslices.Filter(privileges, func(p string) bool {
		return !g.has(p) && (broader[p] == "" || !g.has(broader[p]))
	})
}

// basicPrivileges are the global privileges that a recovery needs on a server.
func basicPrivileges(r *dialect.Reading) []string {
	if r.IsMariaDB() {
		return mariadbPrivileges
	}
	return xslices.Filter(mysqlPrivileges, func(p string) bool { return p != "SYSTEM_USER" || r.Release() >= 80016 })
}

// copyPrivileges are the global privileges with which Remora examines a new server and replaces
// its data.
func copyPrivileges(r *dialect.Reading) []string {
	if r.IsMariaDB() {
		return slices.Concat(basicPrivileges(r), []string{"SELECT"})
	}
	return slices.Concat(basicPrivileges(r), []string{"SELECT"}, mysqlClone)
}

// account returns which privileges Remora's account lacks for each purpose, and the statements that
// grant them.
func (g granted) account(me string, r *dialect.Reading) doctor.Account {
	a := doctor.Account{Name: accountOf(me), Missing: map[doctor.Use][]string{}, Grant: map[doctor.Use][]string{}}
	need := map[doctor.Use][]string{
		doctor.UseAlways: basicPrivileges(r),
		doctor.UseRescue: mariadbRescue, doctor.UseEvents: mariadbEvents,
		doctor.UseDiscard: append([]string{"SELECT"}, discardPrivileges...),
	}
	if !r.IsMariaDB() {
		events := mysqlEvents
		if r.Release() < 80200 {
			events = mysqlEventsBefore82
		}
		need[doctor.UseEvents] = events
		need[doctor.UseRescue], need[doctor.UseClone] = mysqlRescue, mysqlClone
		if r.Release() >= 80300 {
			need[doctor.UseDiscard] = append(need[doctor.UseDiscard], mysqlTag)
		}
	}
	a.Executes = g.executable()
	for use, privileges := range need {
		if lacks := g.lacking(privileges); len(lacks) > 0 {
			a.Missing[use] = lacks
			a.Grant[use] = []string{"GRANT " + strings.Join(lacks, ", ") + " ON *.* TO " + a.Name}
		}
	}
	for _, t := range tablesOf(r.State.Flavor) {
		lacks := slices.DeleteFunc(slices.Clone(t.privileges), func(p string) bool { return g.on(t.name, p) })
		if len(lacks) > 0 {
			words, use := strings.Join(lacks, ", "), doctor.UseAlways
			if t.name == heartbeatSchema {
				use = doctor.UseHeartbeat
			}
			a.Missing[use] = append(a.Missing[use], words+" on "+t.name)
			a.Grant[use] = append(a.Grant[use], "GRANT "+words+" ON "+t.name+" TO "+a.Name)
		}
	}
	return a
}

// grantHere tells an operator how to grant privileges on this server only. If it does not
// replicate, it does not receive a GRANT on the primary; and a GRANT that it logs is a transaction
// that no other server has.
func (a *actor) grantHere(ctx context.Context, state *topology.State, privileges string) string {
	me, err := a.session.QueryOne(ctx, "SELECT CURRENT_USER() AS me")
	if err != nil {
		return "`remora doctor` shows how to grant the missing privileges"
	}
	grant := "GRANT " + privileges + " ON *.* TO " + accountOf(me.First()["me"])
	return fmt.Sprintf("run the following directly on %s: %s", a.addr,
		strings.Join(doctor.WithoutBinlog(state != nil && state.SuperReadOnly, grant), "; "))
}

// accountOf writes an account, which the server names USER@HOST, for GRANT.
func accountOf(me string) string {
	if i := strings.LastIndexByte(me, '@'); i >= 0 {
		return accountName(me[:i], me[i+1:])
	}
	return accountName(me, "%")
}
