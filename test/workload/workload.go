package workload

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// Server is what the SQL is generated for.
type Server struct {
	MariaDB bool
	// Release is a number such as 80402 for 8.4.2.
	Release int
}

// Features is the style that imitates no application.
const Features = "features"

// Applications are the other styles.
var Applications = []string{"django", "rails", "wordpress", "mediawiki"}

// Case is the input of one test. Its statements name no database.
type Case struct {
	Seed  uint64
	Style string
	// Setup creates the tables and their rows in one session, with the same result on each server.
	Setup        []string
	Transactions []Transaction
	// Later is set by [GenerateLater].
	Later []Transaction
}

// Transaction is the work of one new session. As in an application, a statement can violate a
// constraint: see [IsViolation]. The session then continues.
type Transaction struct {
	Subject              string
	Settings, Statements []string
	// Refusal names the feature for which a revert may be refused; empty if there is none.
	Refusal string
}

// The statement LOAD DATA LOCAL reads LoadedRows from the reader that the driver has under the name
// LoadedName.
const (
	LoadedName = "workload"
	LoadedRows = "101\tloaded\n102\t\\N\n103\ttab\\there\n"
)

// IsViolation reports whether an error number means a duplicate key, or a violated foreign key or
// CHECK constraint.
func IsViolation(number uint16) bool {
	return slices.Contains([]uint16{1062, 1451, 1452, 3819, 4025}, number)
}

// Refusals returns the features of the case for which a revert may be refused.
func (c *Case) Refusals() []string {
	var list []string
	for _, t := range c.Transactions {
		if t.Refusal != "" {
			list = append(list, t.Refusal)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// String returns the case as a script.
func (c *Case) String() string {
	text := strings.Join(c.Setup, ";\n") + ";\n"
	for n, t := range slices.Concat(c.Transactions, c.Later) {
		if n == len(c.Transactions) {
			text += "-- later, on the primary\n"
		}
		text += "-- new session: " + t.Subject + "\n" + strings.Join(slices.Concat(t.Settings, t.Statements), ";\n") + ";\n"
	}
	return text
}

// generator has the state of the random choices.
type generator struct {
	*rand.Rand
	server Server
	keys   int
	names  []int // indexes of unusualNames
}

func newGenerator(seed uint64, server Server) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 99)), server: server,
		names: rand.New(rand.NewPCG(seed, 7)).Perm(len(unusualNames))}
}

func pick[T any](g *generator, list []T) T { return list[g.IntN(len(list))] }

// setupSettings make the initial rows independent of the clock and of the server's settings.
var setupSettings = []string{"SET NAMES utf8mb4", "SET time_zone='+00:00'", "SET timestamp=1700000000.25"}

// Generate returns the case of a seed. Even seeds have the style Features. One case in five can
// have a transaction that may be refused.
func Generate(seed uint64, server Server) Case {
	g := newGenerator(seed, server)
	c := Case{Seed: seed, Style: Features, Setup: slices.Clone(setupSettings)}
	mayRefuse := g.IntN(5) == 0
	var subjects []subject
	if seed%2 == 1 {
		c.Style = Applications[seed/2%uint64(len(Applications))]
		subjects = readSubjects("styles/"+c.Style+".sql", server)
	} else {
		subjects = g.features(mayRefuse)
	}
	var refusable []Transaction
	for _, s := range subjects {
		c.Setup = append(c.Setup, g.fill(s.setup)...)
		refusable = append(refusable, s.refusable...)
		for range min(len(s.work), 1+g.IntN(8)) {
			c.Transactions = append(c.Transactions, g.transaction(pick(g, s.work)))
		}
	}
	if mayRefuse && len(refusable) > 0 {
		c.Transactions = append(c.Transactions, g.transaction(pick(g, refusable)))
	}
	g.Shuffle(len(c.Transactions), func(i, j int) { c.Transactions[i], c.Transactions[j] = c.Transactions[j], c.Transactions[i] })
	if c.Style == Features {
		g.varySessions(c.Transactions)
	}
	return c
}

// EachSubject returns cases that together contain every transaction of the files: one case with all
// that must be reverted of a subject, and one for each transaction that may be refused.
func EachSubject(seed uint64, server Server) []Case {
	g := newGenerator(seed, server)
	var list []Case
	add := func(style string, s subject, work []Transaction) {
		c := Case{Seed: seed, Style: style, Setup: slices.Concat(setupSettings, g.fill(s.setup))}
		for _, t := range work {
			c.Transactions = append(c.Transactions, g.transaction(t))
		}
		list = append(list, c)
	}
	for _, style := range append([]string{Features}, Applications...) {
		names := []string{"styles/" + style + ".sql"}
		if style == Features {
			names = []string{"features/reverted.sql", "features/refused.sql"}
		}
		for _, name := range names {
			for _, s := range readSubjects(name, server) {
				if len(s.work) > 0 {
					add(style, s, s.work)
				}
				for i := range s.refusable {
					add(style, s, s.refusable[i:i+1])
				}
			}
		}
	}
	return list
}

// features chooses a table of random columns, and two other subjects.
func (g *generator) features(mayRefuse bool) []subject {
	all := readSubjects("features/reverted.sql", g.server)
	g.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	chosen := []subject{g.columns(), all[0], all[1]}
	if mayRefuse {
		chosen[2] = pick(g, readSubjects("features/refused.sql", g.server))
	}
	return chosen
}

// varySessions adds settings that must not matter.
func (g *generator) varySessions(list []Transaction) {
	settings := []string{"SET time_zone='+09:00'", "SET time_zone='-03:30'", "SET auto_increment_increment=7"}
	if g.server.MariaDB {
		settings = append(settings, "SET GLOBAL log_bin_compress=1, GLOBAL log_bin_compress_min_len=10",
			"SET binlog_annotate_row_events=0", "SET GLOBAL binlog_row_metadata=FULL")
	} else {
		settings = append(settings, "SET binlog_transaction_compression=1", "SET binlog_rows_query_log_events=1",
			"SET GLOBAL binlog_row_metadata=FULL")
	}
	for i := range list {
		if g.IntN(3) == 0 {
			list[i].Settings = append([]string{pick(g, settings)}, list[i].Settings...)
		}
	}
}

func (g *generator) transaction(t Transaction) Transaction {
	t.Settings, t.Statements = g.fill(t.Settings), g.fill(t.Statements)
	return t
}

// Stream is endless work on the tables of all applications. None of it may be refused.
type Stream struct {
	// Setup creates the tables and their rows.
	Setup []string
	g     *generator
	work  []Transaction
}

// NewStream returns the stream of a seed.
func NewStream(seed uint64, server Server) *Stream {
	stream := &Stream{g: newGenerator(seed, server)}
	for _, style := range Applications {
		for _, s := range readSubjects("styles/"+style+".sql", server) {
			stream.Setup, stream.work = append(stream.Setup, stream.g.fill(s.setup)...), append(stream.work, s.work...)
		}
	}
	return stream
}

// Next returns a transaction without settings. It is not safe for concurrent use.
func (s *Stream) Next() Transaction { return s.g.transaction(pick(s.g, s.work)) }
