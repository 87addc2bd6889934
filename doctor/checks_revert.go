package doctor

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model/policy"
)

// IrreversibleTables are the tables whose changes Remora would not revert on an old primary.
type IrreversibleTables struct {
	// Reasons name the tables in which no change can be reverted.
	Reasons []string
	// Parents are the tables that a cascading foreign key refers to.
	Parents []string
	// IsIncomplete is true if not all tables were checked.
	IsIncomplete bool
}

// namedTables limits the tables in one finding.
const namedTables = 20

func irreversibleTables(c *Cluster, s *Server, add adder) {
	advice := "If only an old primary has such a change after a failover, that server needs a clone."
	if c.Policy.Rejoin != policy.RejoinClone {
		advice += " To let Remora do that by itself, set `rejoin: clone` in the policy."
	}
	severity := diagnostics.Hint
	if c.Policy.Durability == policy.SemiSync && c.Policy.Rejoin == policy.RejoinAuto {
		severity = diagnostics.Warning
	}
	found := s.Irreversible
	if len(found.Reasons) > 0 {
		add(severity, advice, "Remora cannot revert any change in some tables: %s", someOf(found.Reasons, "; "))
	}
	if len(found.Parents) > 0 {
		add(diagnostics.Hint, advice, "Remora cannot revert a delete or a change of a key that cascades from %s",
			someOf(found.Parents, ", "))
	}
	if found.IsIncomplete {
		add(diagnostics.Hint, advice, "Remora could not check all tables in its time limit, so more of them may rule out a revert")
	}
}

func someOf(list []string, separator string) string {
	if len(list) <= namedTables {
		return strings.Join(list, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(list[:namedTables], separator), separator, len(list)-namedTables)
}
