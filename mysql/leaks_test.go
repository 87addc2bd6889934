package mysql

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestNoLanguageOfAServerRevealsAValue(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	primary, replica := top.Servers[0], top.Servers[1]
	ctx, s := testContext(t), servers(t, testConfig())
	stop, start := in(replica, "STOP SLAVE", "STOP REPLICA"), in(replica, "START SLAVE", "START REPLICA")
	must(t, primary.Exec(ctx, "CREATE DATABASE crm", "CREATE TABLE crm.people (mail VARCHAR(50) PRIMARY KEY)"))
	eventually(t, "the table", func() (bool, string) { return look(t, replica).Executed.Contains(look(t, primary).Executed), "" })
	onlyOnReplica := func(statement string) {
		must(t, replica.Exec(ctx, in(replica, "DO 0", "SET GLOBAL super_read_only=0"), "SET sql_log_bin=0", statement,
			"SET sql_log_bin=1"))
	}
	inEachLanguage := func(number int, names string) {
		for _, language := range []string{"en_US", "de_DE", "ja_JP", "ru_RU"} {
			must(t, replica.Exec(ctx, stop, "SET GLOBAL lc_messages='"+language+"'", start))
			eventually(t, "the applier to stop", func() (bool, string) {
				src := look(t, replica).Source()
				return src.SQL == topology.ThreadNo && src.SQLErrno == number, fmt.Sprintf("%+v", src)
			})
			st := look(t, replica)
			shown, _ := json.Marshal([]any{st, s.Examine(ctx, addr(replica))})
			failed := s.Do(ctx, model.Step{Kind: model.StartReplica, Target: addr(replica), Source: addr(primary)})
			_, refused := s.QueryValue(ctx, addr(replica), "SELECT 1 FROM FROM 'secret'")
			_, overflow := s.QueryValue(ctx, addr(replica), "SELECT ~0 + ASCII('secret')")
			text := fmt.Sprint(string(shown), failed, refused, overflow)
			if strings.Contains(text, "secret") || refused == nil || overflow == nil {
				t.Errorf("%s: %s", language, text)
			}
			if got := st.Source().SQLError; language == "en_US" && !strings.Contains(got, names) {
				t.Errorf("%q does not name %s", got, names)
			}
		}
	}
	onlyOnReplica("INSERT INTO crm.people VALUES ('secret@example.org')")
	must(t, primary.Exec(ctx, "INSERT INTO crm.people VALUES ('secret@example.org')"))
	inEachLanguage(1062, "crm.people")

	onlyOnReplica("DELETE FROM crm.people")
	onlyOnReplica("ALTER TABLE crm.people ADD note CHAR(9)")
	must(t, replica.Exec(ctx, stop, start))
	must(t, primary.Exec(ctx, "ALTER TABLE crm.people ADD note CHAR(9) DEFAULT 'secret'"))
	inEachLanguage(1060, "Duplicate column name 'note'")
}

func TestACommentDoesNotExtendIntoAValue(t *testing.T) {
	for text, want := range map[string]string{
		"/* a */ /**/ /** b **/ update shop.t SET a = 1": "UPDATE shop.t",
		"/* a */ SELECT f('*/ from secret')":             "SELECT ",
		"/* a */ @x '*/ secret '":                        " ",
	} {
		table := ""
		if m := namedTable.FindStringSubmatch(text); m != nil {
			table = m[1]
		}
		if got := statementKind(text) + " " + table; got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
