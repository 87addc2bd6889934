package proxysql

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func TestTheSetupHasFingerprintsAndTheDestinationOfWrites(t *testing.T) {
	onProxies(t, func(t *testing.T, b *bench) {
		b.apply(t, route(1, "db1:3306", topology.Open))
		const users, rules = "LOAD MYSQL USERS TO RUNTIME", "LOAD MYSQL QUERY RULES TO RUNTIME"
		const noRules = "DELETE FROM mysql_query_rules WHERE rule_id >= 700"
		t.Cleanup(func() {
			sqlExec(t, b.Proxy, "DELETE FROM mysql_users WHERE username = 'billing'", noRules, users, rules)
		})
		sqlExec(t, b.Proxy, "INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('billing', 'password', 10)", users)
		read := func(key string) (*doctor.Setup, doctor.SetupUser) {
			t.Helper()
			s, err := b.admin.Setup(within(t), []byte(key))
			if err != nil {
				t.Fatal(err)
			}
			u, _ := xslices.Find(s.Users, func(u doctor.SetupUser) bool { return u.Name == "billing" })
			return s, u
		}
		with := func(password string) string {
			sqlExec(t, b.Proxy, "UPDATE mysql_users SET password = '"+password+"' WHERE username = 'billing'", users)
			_, u := read("key")
			return u.Password
		}
		plain := with("password")
		if hashed, other := with("*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19"), with("unusual-secret"); hashed != plain ||
			other == plain {
			t.Errorf("the fingerprints of a password, its hash and another one: %s, %s, %s", plain, hashed, other)
		}
		s, keyed := read("key")
		_, otherKey := read("other")
		_, keyless := read("")
		if raw, _ := json.Marshal(s); strings.Contains(string(raw), "unusual") ||
			otherKey.Password == keyed.Password || keyless.Password != "" {
			t.Errorf("the fingerprint does not depend on the key: %s, %+v, %+v", raw, otherKey, keyless)
		}

		const unknown = -1
		sums := map[string]bool{}
		for values, want := range map[string]int{
			"(700, 'billing', 0, NULL, NULL, NULL, 0, 11, 1)":                                                     11,
			"(700, 'other', 0, NULL, NULL, NULL, 0, 11, 1)":                                                       10,
			"(700, NULL, 0, NULL, NULL, '^SELECT', 0, 11, 1)":                                                     10,
			"(700, NULL, 0, NULL, NULL, '^SELECT', 1, 11, 1)":                                                     11,
			"(700, NULL, 0, NULL, NULL, '^INSERT', 0, 11, 1)":                                                     11,
			"(700, NULL, 0, NULL, 'shop', '.', 0, 11, 1)":                                                         unknown,
			"(700, NULL, 0, NULL, NULL, '.', 0, 11, 0), (701, NULL, 0, NULL, NULL, '^(INS|UPD|DEL)', 0, 10, 1)":   10,
			"(700, NULL, 0, 5, NULL, NULL, 0, NULL, 0), (701, NULL, 5, NULL, NULL, NULL, 0, 11, 1)":               11,
			"(700, NULL, 0, NULL, NULL, '^(INS|UPD|DEL)', 0, NULL, 1), (701, NULL, 0, NULL, NULL, '.', 0, 11, 1)": 10,
		} {
			sqlExec(t, b.Proxy, noRules, "INSERT INTO mysql_query_rules (rule_id, username, flagIN, flagOUT, schemaname, match_digest, "+
				"negate_match_pattern, destination_hostgroup, apply) VALUES "+values,
				"UPDATE mysql_query_rules SET active = 1 WHERE rule_id >= 700", rules)
			s, u := read("key")
			got := unknown
			if d, ok := xslices.Find(u.Destinations, func(d doctor.Destination) bool { return d.Verbs&verbOf("INSERT t") != 0 }); ok {
				got = d.Group
			}
			sum := xslices.Join(s.Rules, " ", func(r doctor.SetupRule) string { return r.Sum })
			if got != want || sums[sum] || s.Rules[0].ID != 700 {
				t.Errorf("%s: an INSERT goes to %d, want %d; rules: %+v", values, got, want, s.Rules)
			}
			sums[sum] = true
		}
	})
}
