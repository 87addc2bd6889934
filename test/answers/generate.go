package answers

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	begin  = "BEGIN"
	commit = "COMMIT"
)

// digestSettings has the variables of each proxy. ProxySQL decides from the digest of a statement
// whether a session keeps its connection.
var digestSettings = []map[string]string{
	{"mysql-query_digests": "true"},
	{"mysql-query_digests_keep_comment": "true"},
	{"mysql-query_digests": "false"},
}

// A route says where ProxySQL sends the statements of a user.
type route string

const (
	toPrimary   route = "direct"
	byReadRules route = "split"
	toOther     route = "other" // a hostgroup that Remora does not manage
)

var routes = []route{toPrimary, byReadRules, toOther}

func (r route) user(isStateless bool) string {
	if isStateless {
		return string(r) + "_stateless"
	}
	return string(r)
}

// A pool says how a client gets the connection for a round.
type pool string

const (
	testingPool  pool = "pool that tests"
	trustingPool pool = "pool that does not test"
	noPool       pool = "no pool"
)

// A script describes a client, which repeats one round of steps.
type script struct {
	seed        uint64
	memory      string
	isStateless bool
	proxy       int
	route       route
	pool        pool
	isPrepared  bool
	greeting    string // the first statement of each connection; empty for none
	steps       []step
	gap         time.Duration // between two steps
	rest        time.Duration // between two rounds
}

func (s *script) String() string {
	var round []string
	for _, st := range s.steps {
		round = append(round, st.sql)
	}
	return fmt.Sprintf("seed %d, %s: user %s, %v, %s, prepared: %t, gap %s, greeting %q, round %q", s.seed, s.memory,
		s.route.user(s.isStateless), digestSettings[s.proxy], s.pool, s.isPrepared, s.gap, s.greeting, round)
}

// kind is the row of a client in the report.
func (s *script) kind() string {
	switch {
	case s.route == toOther:
		return "other hostgroup"
	case s.isStateless:
		return "stateless, " + string(s.pool)
	}
	return "stateful, " + string(s.pool)
}

var greetings = []string{
	"SELECT @@max_allowed_packet",
	"SELECT @@session.auto_increment_increment AS auto_increment_increment, @@character_set_client, @@sql_mode",
	"/* driver */ SELECT @@sql_mode",
}

var spellings = []func(string) string{
	strings.Clone,
	strings.Clone,
	strings.ToLower,
	func(sql string) string { return sql + ";" },
	func(sql string) string { return "/* app */ " + sql },
	func(sql string) string { return sql + " -- app" },
	func(sql string) string { return "\n" + strings.Replace(sql, " ", "\n\t", 1) },
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// generate returns the clients of a seed: three with a memory, and one without. Consecutive seeds
// take the memories in turn, so that a few seeds have most of them.
func generate(seed uint64, from []memory) []*script {
	const stateful = 3
	r := rand.New(rand.NewPCG(seed, 0))
	list := []*script{newScript(r, seed, nothing)}
	for i := range uint64(stateful) {
		list = append(list, newScript(r, seed, from[(seed*stateful+i)%uint64(len(from))]))
	}
	return list
}

func newScript(r *rand.Rand, seed uint64, m memory) *script {
	s := &script{
		seed:        seed,
		memory:      m.name,
		isStateless: m.name == nothing.name,
		proxy:       pick(r, 0, 0, 0, 1, 1, 2),
		route:       pick(r, toPrimary, toPrimary, toPrimary, byReadRules, byReadRules, toOther),
		pool:        pick(r, testingPool, testingPool, trustingPool, trustingPool, noPool),
		isPrepared:  pick(r, false, false, true),
		greeting:    pick(r, "", pick(r, greetings...), pick(r, greetings...)),
		steps:       newRound(r, m),
		rest:        pick[time.Duration](r, 200, 400, 600) * time.Millisecond,
	}
	// Each round ends well before a switchover would kill its transaction.
	s.gap = pick[time.Duration](r, 0, 100, 400, 800) * time.Millisecond / time.Duration(len(s.steps))
	return s
}

// newRound puts other statements around and between the steps of a memory. ProxySQL keeps the
// connection in a transaction, and for five statements after an insert.
func newRound(r *rand.Rand, m memory) []step {
	round := slices.Clone(m.leave)
	if !m.isBrief {
		filler := pick(r, do("DO 0"), ask("SELECT 1", "1"))
		round = append(round, slices.Repeat(steps(filler), pick(r, 0, 0, 0, 1, 3, 6))...)
	}
	round = append(round, m.use...)
	if !m.needsAutocommit {
		inTransaction := slices.Concat(steps(do(begin)), round, steps(do(commit)))
		afterInsert := slices.Concat(steps(insert), round)
		round = pick(r, round, round, round, afterInsert, afterInsert, inTransaction)
	}
	spell := pick(r, spellings...)
	for i, st := range round {
		if isPreparable(st.sql) {
			round[i].sql = spell(st.sql)
		}
	}
	return round
}

// isPreparable reports whether drivers prepare such a statement. Only these get other spellings: a
// SET that ProxySQL does not recognize would change the answers of other clients.
func isPreparable(sql string) bool {
	words := strings.Fields(strings.TrimPrefix(sql, "/* app */"))
	return slices.Contains([]string{"SELECT", "INSERT", "UPDATE", "DO", "CALL"}, strings.ToUpper(words[0]))
}
