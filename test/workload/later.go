package workload

import "slices"

// The styles of [GenerateLater].
const (
	// Later lets the primary work on the same tables as the replica.
	Later = "later"
	// Elsewhere lets it work on other tables, so that the revert must succeed.
	Elsewhere = "later-elsewhere"
)

// harmlessStatements change no table that exists.
var harmlessStatements = []string{
	"CREATE TABLE new$key (id INT PRIMARY KEY, `select` VARCHAR(9) DEFAULT 'it''s')",
	"CREATE VIEW view$key AS SELECT 1 AS one",
	"CREATE PROCEDURE nothing$key() DO 1",
	"ANALYZE TABLE signals",
}

// GenerateLater returns a case whose Transactions are errant ones of a replica, and whose Later
// ones follow on the primary. These can fail with any error, because they can follow a change of a
// table.
func GenerateLater(seed uint64, server Server) Case {
	g := newGenerator(seed, server)
	c := Case{Seed: seed, Style: Later, Setup: slices.Clone(setupSettings)}
	subjects := []subject{readSubjects("features/later.sql", server)[0],
		readSubjects("styles/"+pick(g, Applications)+".sql", server)[0]}
	for _, s := range subjects {
		c.Setup = append(c.Setup, g.fill(s.setup)...)
	}
	if g.IntN(3) == 0 {
		slices.Reverse(subjects)
	}
	for range 1 + g.IntN(2) {
		c.Transactions = append(c.Transactions, g.transaction(pick(g, subjects[0].work)))
	}
	choices := slices.Concat(subjects[0].work, subjects[0].refusable)
	switch g.IntN(6) {
	case 0:
		c.Style, choices = Elsewhere, subjects[1].work
		c.Later = append(c.Later, g.transaction(Transaction{Statements: harmlessStatements}))
	case 1: // a person repeats the work on the right server
		c.Later = append(c.Later, c.Transactions[0])
	}
	for range 1 + g.IntN(2) {
		c.Later = append(c.Later, g.transaction(pick(g, choices)))
	}
	return c
}
