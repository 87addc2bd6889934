package mysql

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// mayRevert checks the privileges for a revert that ends at a position. One with tags needs a
// further privilege.
func (a *actor) mayRevert(ctx context.Context, state *topology.State) error {
	needed := append([]string{"SELECT"}, accounts.RevertPrivileges(state.Flavor)...)
	if state.Flavor == string(gtid.MySQL) && tags.MatchString(state.Executed.String()) {
		needed = append(needed, accounts.MySQLTag)
	}
	const query = "SHOW GRANTS"
	grants, err := a.session.QueryOne(ctx, query)
	if err != nil {
		return a.fail(sqltext.Plain(query), err)
	}
	if lacking := accounts.ParseGrants(grants).Lacking(needed); len(lacking) > 0 {
		return a.failed("Remora's account lacks the privileges to revert transactions; %s",
			a.grantHere(ctx, state, strings.Join(lacking, ", ")))
	}
	return nil
}

// tags matches GTID sets with tags, which MySQL has from 8.3 on: UUID:TAG:FIRST-LAST.
var tags = regexp.MustCompile(`:[a-z_]\w*:`)

// grantHere tells an operator how to grant privileges on this server only. If it does not
// replicate, it does not receive a GRANT on the primary; and a GRANT that it logs is a transaction
// that no other server has.
func (a *actor) grantHere(ctx context.Context, state *topology.State, privileges string) string {
	me, err := a.session.QueryOne(ctx, "SELECT CURRENT_USER() AS me")
	if err != nil {
		return "`remora doctor` shows how to grant the missing privileges"
	}
	grant := "GRANT " + privileges + " ON *.* TO " + accounts.FromCurrentUser(me.First()["me"])
	return fmt.Sprintf("run the following directly on %s: %s", a.addr,
		strings.Join(doctor.WithoutBinlog(state != nil && state.SuperReadOnly, grant), "; "))
}
