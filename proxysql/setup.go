package proxysql

import (
	"context"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the hash of mysql_native_password
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"github.com/remora-ha/remora/doctor"
)

// Declared are the intended differences of a proxy.
type Declared = doctor.Declared

var (
	// The password can contain any byte.
	readSetupUsers = fmt.Sprintf("SELECT username, default_hostgroup, fast_forward, %%s, %s FROM runtime_mysql_users "+
		"WHERE active = 1 AND frontend = 1 ORDER BY username LIMIT %d", strings.Join(doctor.UserOptions, ", "), doctor.MaxSetupUsers+1)
	// The first columns are those of [parseRule]. quote() tells NULL from an empty text.
	readSetupRules = fmt.Sprintf("SELECT rule_id, username, flagIN, flagOUT, apply, destination_hostgroup, match_digest, "+
		"match_pattern, negate_match_pattern, re_modifiers, COALESCE(schemaname, client_addr, proxy_addr, proxy_port, digest) "+
		"IS NOT NULL, COALESCE(error_msg, OK_msg, replace_pattern) IS NOT NULL, quote(%s) FROM runtime_mysql_query_rules "+
		"WHERE active = 1 AND COALESCE(comment, '') NOT LIKE 'remora: %%' ORDER BY rule_id LIMIT %d",
		strings.Join(ruleEffects, "), quote("), doctor.MaxSetupRules+1)
)

// ruleEffects are the other columns that change what a query rule does.
var ruleEffects = []string{
	"schemaname", "client_addr", "proxy_addr", "proxy_port", "digest", "error_msg", "OK_msg", "replace_pattern", "cache_ttl",
	"cache_empty_result", "cache_timeout", "reconnect", "timeout", "retries", "delay", "next_query_flagIN", "mirror_flagOUT",
	"mirror_hostgroup", "sticky_conn", "multiplex", "gtid_from_hostgroup", "attributes",
}

// Setup reads the users and the query rules. It makes the fingerprints of passwords with a key, and
// reads no password without one.
func (a *Admin) Setup(ctx context.Context, key []byte) (*doctor.Setup, error) {
	secrets := "'', ''"
	if len(key) > 0 {
		secrets = "HEX(password), attributes"
	}
	var tables [3][][]string
	for n, q := range []struct {
		columns int
		statement
	}{
		{5 + len(doctor.UserOptions), statement{"read users", fmt.Sprintf(readSetupUsers, secrets)}},
		{ruleColumns + len(ruleEffects), statement{"read query rules", readSetupRules}},
		{1, statement{"read hostgroups", "SELECT DISTINCT hostgroup_id FROM runtime_mysql_servers UNION ALL " +
			"SELECT * FROM (SELECT 'fast' FROM mysql_query_rules_fast_routing LIMIT 1)"}},
	} {
		end, err := a.begin(ctx) // for each query, so that a route waits for at most one
		if err != nil {
			return nil, err
		}
		// An interrupted query would close the connection, which the next route needs.
		tables[n], err = a.query(context.WithoutCancel(ctx), q.columns, q.statement)
		if end(); err != nil {
			return nil, err
		}
	}
	if len(tables[0]) > doctor.MaxSetupUsers || len(tables[1]) > doctor.MaxSetupRules {
		return nil, fmt.Errorf("it has more than %d users or %d query rules", doctor.MaxSetupUsers, doctor.MaxSetupRules)
	}
	return setupOf(key, tables[0], tables[1], tables[2]), nil
}

func setupOf(key []byte, users, rules, groups [][]string) *doctor.Setup {
	s, hasServers := &doctor.Setup{}, map[string]bool{}
	for _, r := range groups {
		hasServers[r[0]] = true
	}
	var parsed []queryRule
	for _, r := range rules {
		rule := parseRule(r)
		parsed = append(parsed, rule)
		s.Rules = append(s.Rules, doctor.SetupRule{ID: rule.id, Group: rule.destination, Sum: fingerprint(nil, r[1:]...)})
	}
	chain := newRuleChain(parsed, hasServers["fast"])
	for _, r := range users {
		u := doctor.SetupUser{Name: r[0], Group: ints(r[1:2])[0], Options: fingerprint(nil, r[5:]...)}
		if len(key) > 0 {
			password, _ := hex.DecodeString(r[3]) // SQLite has encoded it
			hash, isSalted := comparableHash(string(password))
			u.Password, u.IsSalted = fingerprint(key, u.Name, hash), isSalted
			u.Attributes = fingerprint(key, u.Name, r[4]) // they can contain a second password
		}
		if r[2] != "1" { // the versions differ in which rules apply to fast_forward
			u.Destinations = chain.destinations(u.Name, u.Group)
		}
		for n, d := range u.Destinations {
			u.Destinations[n].IsEmpty = !hasServers[fmt.Sprint(d.Group)]
		}
		s.Users = append(s.Users, u)
	}
	return s
}

var nativeHash = regexp.MustCompile(`^\*[0-9A-Fa-f]{40}$`)

// comparableHash gives a password in clear text the form of its mysql_native_password hash, because
// ProxySQL accepts both.
func comparableHash(password string) (hash string, isSalted bool) {
	switch {
	case strings.HasPrefix(password, "$A$0"):
		return password, true
	case nativeHash.MatchString(password):
		return strings.ToUpper(password), false
	}
	first := sha1.Sum([]byte(password))                  //nolint:gosec // see the import
	return fmt.Sprintf("*%X", sha1.Sum(first[:])), false //nolint:gosec // see the import
}

func fingerprint(key []byte, values ...string) string {
	const size = 8
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%q", values) // a hash accepts every write
	return hex.EncodeToString(mac.Sum(nil)[:size])
}
