package model

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Load counts the running statements of one account and one kind. It contains no values.
type Load struct {
	// Account is the name of the user.
	Account string `json:"account"`
	// Statement is the first word of the statements, such as SELECT.
	Statement string `json:"statement"`
	// Sessions is their number.
	Sessions int `json:"sessions"`
}

func (l Load) String() string {
	return fmt.Sprintf("%s of account %s", phrase.Count(l.Sessions, l.Statement+" statement"), l.Account)
}

// LongStatement is how long a write runs before the status names it.
const LongStatement = 10 * time.Second

// ChangesSchema reports whether the statements are DDL.
func (l Load) ChangesSchema() bool { return slices.Contains(SchemaStatements, l.Statement) }

// SchemaStatements are the first words of DDL.
var SchemaStatements = []string{"ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE", "OPTIMIZE"}

// CauseOn returns the statement about the cause of a stall on a server.
func (s *Stall) CauseOn(a topology.Addr) Cause {
	x := CauseOn(a, s.Cause, s.Seen).Quoting(s.Error)
	if s.Cause == topology.CauseLargeTransaction || (s.Cause == topology.CauseStorage && !s.IsProven) {
		x.Certainty = CertaintyPossible
	}
	return x
}

// IsExcused reports whether the cause speaks against a failover that can lose transactions.
func (s *Stall) IsExcused() bool {
	return s.Cause != topology.CauseStorage && s.Cause != topology.CauseUnknown
}

// CountsFrom returns the start of the time that leads to a failover.
func (s *Stall) CountsFrom() time.Time {
	if s.ExcusedAt.After(s.Since) {
		return s.ExcusedAt
	}
	return s.Since
}

// Reads are the sessions of applications on a server, by connection ID, with the age of the read
// that each one runs. The age is zero if a session runs none, or waits for a lock.
type Reads map[uint64]time.Duration

// ReadProgress compares process lists to find an overload. Sessions also pile up behind a hung
// disk, but their statements do not finish. The zero value is ready for use.
type ReadProgress struct {
	last     Reads
	finished []time.Time // when each slow read was found to have ended
}

const (
	// crowd is the least number of slow reads that can overload a server.
	crowd = 8
	// At least leastFinished of them must have ended within progressTime. One could be a monitor.
	leastFinished, progressTime = 3, 15 * time.Second
)

// Note adds a process list, and says whether many slow reads are running and still finish. A read
// whose session has disappeared does not count, because its client may have given up.
func (p *ReadProgress) Note(reads Reads, now time.Time) (isOverloaded bool) {
	slow := 0
	for id, age := range reads {
		if age > 0 {
			slow++
		}
		const lasted = 2 * time.Second // the process list rounds to seconds
		if before := p.last[id]; before >= lasted && age < before {
			p.finished = append(p.finished, now)
		}
	}
	p.last = reads
	p.finished = p.finished[max(0, len(p.finished)-leastFinished):]
	return slow >= crowd && len(p.finished) == leastFinished && now.Sub(p.finished[0]) <= progressTime
}
