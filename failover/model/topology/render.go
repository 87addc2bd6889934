package topology

import (
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
)

// Lines formats the tree as text with one line for each server, like the topology command of
// orchestrator-client:
//
//	a:3306     [-,ok,10.11.6-MariaDB,rw,ROW,>>,GTID,semi:source(1)]
//	+ b:3306   [0s,ok,10.11.6-MariaDB,ro,ROW,>>,GTID,semi:replica]
//	  - c:3306 [unknown,nonreplicating,10.11.6-MariaDB,ro,ROW,>>,GTID]
//
// "+" means that both replication threads of the replica are running, "-" that they are not. The
// brackets contain: lag, status, version, rw or ro, binary log format, ">>" if the replica writes
// replicated transactions to its own binary log, GTID if it uses GTID positioning, and its role in
// semi-sync.
func Lines(s *Snapshot) []string {
	type line struct{ name, facts string }
	var list []line
	width := 0
	for _, root := range Tree(s) {
		root.Depth(func(n *Node, depth int) {
			name := string(n.Addr)
			if depth > 0 {
				name = strings.Repeat("  ", depth-1) + n.mark() + " " + name
			}
			width = max(width, len(name))
			list = append(list, line{name, n.facts()})
		})
	}
	return xslices.Map(list, func(l line) string { return fmt.Sprintf("%-*s [%s]", width, l.name, l.facts) })
}

func (n *Node) mark() string {
	if n.Server.Fresh() && n.Channel != nil && n.Channel.IO == ThreadYes && n.Channel.SQL == ThreadYes {
		return "+"
	}
	return "-"
}

func (n *Node) facts() string {
	if n.Server == nil {
		return "not in this cluster"
	}
	words := []string{n.lag(), n.status()}
	if st := n.Server.State; st != nil {
		words = append(words, st.Version, st.access())
		words = append(words, st.logging()...)
		if src := st.Source(); (src != nil && src.GTID) || (src == nil && st.GTIDMode == "ON") {
			words = append(words, "GTID")
		}
		if st.Group != "" {
			words = append(words, string(st.Group))
		}
		if semi := st.SemiSync.words(); semi != "" {
			words = append(words, semi)
		}
	}
	if n.Ring {
		words = append(words, "co-primary")
	}
	return strings.Join(words, ",")
}

func (n *Node) lag() string {
	src := n.Server.State.Source()
	switch {
	case n.Server.State == nil:
		return "unknown"
	case src == nil:
		return "-"
	case src.Lag == nil:
		return "unknown"
	default:
		return src.Lag.D().Round(time.Second).String()
	}
}

func (n *Node) status() string {
	st := n.Server.State
	if n.Server.Reach == Up && st.IsReplica() {
		for _, src := range st.Sources {
			if src.IO != ThreadYes || src.SQL != ThreadYes {
				return "nonreplicating"
			}
		}
	}
	if n.Server.Reach == Up {
		return "ok"
	}
	return string(n.Server.Reach)
}

func (s *State) access() string {
	if s.Writable() {
		return "rw"
	}
	return "ro"
}

func (s *State) logging() []string {
	if !s.LogBin {
		return []string{"nobinlog"}
	}
	words := []string{s.BinlogFormat}
	if s.LogReplicaUpdates {
		words = append(words, ">>")
	}
	return words
}

func (s SemiSync) words() string {
	switch {
	case s.SourceEnabled:
		return fmt.Sprintf("semi:source(%d)", s.WaitCount)
	case s.ReplicaEnabled:
		return "semi:replica"
	default:
		return ""
	}
}
