package orchestrator

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// topology returns the replication tree as text. Scripts search it for the words in the brackets.
func (c *call) topology() (any, error) {
	cl, err := c.hinted(len(c.args))
	if err != nil {
		return nil, err
	}
	var rows [][]string
	for _, root := range topology.Tree(&cl.Snapshot) {
		root.Depth(func(n *topology.Node, depth int) {
			if i := cl.find(n.Addr); i != nil {
				rows = append(rows, i.row(depth, c.name))
			}
		})
	}
	widths := map[int]int{}
	for _, row := range rows {
		for n, cell := range row {
			widths[n] = max(widths[n], len([]rune(cell)))
		}
	}
	separator := " "
	if c.name == "topology-tabulated" {
		separator = "|"
	}
	return ok(xslices.Join(rows, "\n", func(row []string) string {
		for n := range row[:len(row)-1] {
			row[n] = fmt.Sprintf("%-*s", widths[n], row[n])
		}
		return strings.Join(row, separator)
	}), "Topology for cluster %s", cl.Snapshot.Route.Writer), nil
}

// row returns the cells of an instance in the tree.
func (x *Instance) row(depth int, command string) []string {
	name := string(x.addr) + phrase.When(x.InstanceAlias != "", " (%s)", x.InstanceAlias)
	if depth > 0 {
		mark := "- "
		if x.replicates() && x.IsLastCheckValid {
			mark = "+ "
		}
		name = strings.Repeat("  ", depth-1) + mark + name
	}
	format, mode := "nobinlog", "rw"
	if x.LogBinEnabled {
		format = x.Binlog_format
	}
	if x.ReadOnly {
		mode = "ro"
	}
	cells := []string{x.lag(), x.state(), x.Version, mode, format}
	notes := strings.Join(slices.DeleteFunc([]string{
		phrase.When(x.LogBinEnabled && x.LogReplicationUpdatesEnabled, ">>"),
		phrase.When(x.SupportsOracleGTID || x.UsingMariaDBGTID, "GTID%s", phrase.When(x.GtidErrant != "", ":errant")),
		phrase.When(x.SemiSyncMasterStatus, "semi:master"), phrase.When(x.SemiSyncReplicaStatus, "semi:replica"),
		phrase.When(x.IsDowntimed, "downtimed"),
	}, isEmpty), ",")
	if command == "topology-tabulated" {
		return slices.Concat([]string{name}, cells, []string{notes})
	}
	text := "[" + strings.Join(slices.DeleteFunc(append(cells, notes), isEmpty), ",") + "]"
	if command == "topology-tags" {
		text += " [" + xslices.Join(x.tagTexts(), ",", func(t string) string { return strings.TrimSuffix(t, "=") }) + "]"
	}
	return []string{name, text}
}

func isEmpty(text string) bool { return text == "" }

// tagTexts returns the tags as name=value, sorted.
func (x *Instance) tagTexts() []string {
	list := []string{}
	for _, name := range slices.Sorted(maps.Keys(x.tags)) {
		list = append(list, name+"="+x.tags[name])
	}
	return list
}

func (x *Instance) lag() string {
	switch {
	case x.IsDetachedMaster:
		return "detached"
	case !x.IsLastCheckValid:
		return "unknown"
	case x.isReplica() && (!x.replicates() || !x.ReplicationLagSeconds.Valid):
		return "null"
	}
	return fmt.Sprintf("%ds", x.ReplicationLagSeconds.Int64)
}

func (x *Instance) state() string {
	words := map[string]string{"not_recently_checked": "unchecked", "last_check_invalid": "invalid",
		"not_replicating": "nonreplicating", "replication_lag": "lag"}
	if len(x.Problems) > 0 && words[x.Problems[0]] != "" {
		return words[x.Problems[0]]
	}
	return "ok"
}
