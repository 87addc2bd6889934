package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/topology"
)

const (
	// syncMost is the maximum time for a small synchronous write. Every raft commit waits for one on
	// a majority of the nodes.
	syncMost = topology.Duration(100 * time.Millisecond)
	// logMost is the maximum normal size of the Raft log in bytes. It contains only decisions.
	logMost = 256 << 20
)

// nodeChecks are the checks of the sidecars.
var nodeChecks = []Check{
	{
		Name:    "node_unreachable",
		Meaning: "A sidecar does not answer.",
		Why:     "A failover waits until the lease of a silent sidecar has expired.",
		Remedy:  "Start it, or check the network between the nodes.",
		look: func(f *Facts) (hits []hit) {
			for _, n := range f.Nodes {
				if n.Error != "" {
					hits = append(hits, hit{severity: diagnostics.Unknown, where: n.Name,
						sentence: "this sidecar does not answer: " + n.Error,
						advice:   diagnostics.Advice{Text: "Start it, or check the network between the nodes."}})
				}
			}
			return hits
		},
	},
	{
		Name:    "leader",
		Meaning: "There is no leader, or the sidecars name different ones.",
		Why:     "Without a leader there is no failover, and nobody can write when the leases have expired.",
		Remedy:  "Start a majority of the sidecars, and check the network between them.",
		look: func(f *Facts) (hits []hit) {
			if f.Leader == "" {
				hits = append(hits, hit{severity: diagnostics.Error, where: "fleet",
					sentence: "no leader is known to " + f.Node,
					advice:   diagnostics.Advice{Text: "Start a majority of the sidecars, and check the network between them."}})
			}
			for _, n := range f.Nodes {
				if n.Error == "" && f.Leader != "" && n.Raft.Leader != f.Leader {
					hits = append(hits, hit{severity: diagnostics.Warning, where: n.Name,
						sentence: fmt.Sprintf("for this sidecar the leader is %s, for %s it is %s", orWord(n.Raft.Leader), f.Node,
							f.Leader), advice: diagnostics.Advice{Text: "Run remora doctor again. If it stays, check the network of this " +
							"sidecar."}})
				}
			}
			return hits
		},
	},
	{
		Name:    "node_login",
		Meaning: "A server refuses the mysql.password or mysql.replication_password of a sidecar.",
		Why: "Each sidecar uses the passwords of its own files. With a wrong one it could do no failover as " +
			"leader.",
		Remedy: "Correct the file that the message names, and restart the sidecar.",
		look: nodes(func(_ *Facts, n *Node, add nodeAdder) {
			const advice = "Correct the file that %s names on %s, and restart that sidecar. " +
				"See docs/security.md#change-a-password."
			if n.LoginFailures == nil {
				return
			}
			if r := n.LoginFailures.Servers; r.Count > 0 {
				add(diagnostics.Error, fmt.Sprintf(advice, "mysql.password", n.Name), "its mysql.password is refused by %s", r)
			}
			if r := n.LoginFailures.Replication; r.Count > 0 {
				add(diagnostics.Error, fmt.Sprintf(advice, "mysql.replication_password", n.Name),
					"its mysql.replication_password is refused by %s", r)
			}
		}),
	},
	{
		Name: "raft_members",
		Meaning: "A sidecar is configured but not a member of the fleet, or the reverse. Or the number of sidecars is " +
			"even.",
		Why: "The sidecars keep the set of members that they first started with. Another list in the " +
			"configuration does not change it.",
		Remedy: "See docs/operations.md#add-or-remove-a-sidecar.",
		look: nodes(func(f *Facts, n *Node, add nodeAdder) {
			if n.Raft.Halted != "" {
				add(diagnostics.Error, "Read its log.", "it does not follow the other sidecars: %s", n.Raft.Halted)
			}
			if len(n.Raft.Members) == 0 {
				return
			}
			configured := []string{n.Name}
			for _, p := range n.Peers {
				configured = append(configured, p.Name)
			}
			for _, name := range configured {
				if !slices.ContainsFunc(n.Raft.Members, func(m RaftMember) bool { return m.Name == name }) {
					add(diagnostics.Error, "Follow \"Add or remove a sidecar\" in docs/operations.md.",
						"%s is configured, but it is not a member of the fleet", name)
				}
			}
			for _, m := range n.Raft.Members {
				if !slices.Contains(configured, m.Name) {
					add(diagnostics.Error, "Follow \"Add or remove a sidecar\" in docs/operations.md.",
						"%s is a member of the fleet, but it is not configured", m.Name)
				}
			}
			if n.Name == f.Node && len(f.Members)%2 == 0 {
				add(diagnostics.Hint, "Add a witness, or remove one.", "%d sidecars tolerate no more failures than %d",
					len(f.Members),
					len(f.Members)-1)
			}
		}),
	},
	{
		Name:    "raft_peers",
		Meaning: "A sidecar cannot connect to another one.",
		Why:     "Sidecars that cannot connect to each other may lose their majority.",
		Remedy:  "Check that the other one runs, and the firewalls.",
		look: nodes(func(_ *Facts, n *Node, add nodeAdder) {
			for _, p := range n.Peers {
				if p.Error != "" {
					add(diagnostics.Warning, "Check that the sidecar runs there, and the firewalls.",
						"it cannot connect to %s at %s: %s", p.Name,
						p.Addr, p.Error)
				}
			}
		}),
	},
	{
		Name:    "raft_disk",
		Meaning: "data_dir is slow, cannot be written, or is not set.",
		Why:     "Every decision is written to the disks of a majority first, so slow disks delay failovers.",
		Remedy:  "Use a fast disk for data_dir.",
		look: nodes(func(_ *Facts, n *Node, add nodeAdder) {
			switch d := n.Disk; {
			case d == nil:
				add(diagnostics.Hint, "Set data_dir.", "it has no data_dir, so only one such sidecar may restart at a time")
			case d.Error != "":
				add(diagnostics.Error, "Repair the disk under data_dir.", "it cannot write to data_dir: %s", d.Error)
			case d.Median > syncMost:
				add(diagnostics.Warning, "Move data_dir to a faster disk.",
					"its disk takes %s for a small synchronous write (longest %s)",
					d.Median.D().Round(time.Millisecond), d.Worst.D().Round(time.Millisecond))
			}
		}),
	},
	{
		Name:    "raft_log",
		Meaning: "The Raft log is larger than 256 MiB.",
		Why:     "The log contains decisions only. If it grows, something changes all the time.",
		Remedy:  "Look for messages that repeat in the log of the sidecar.",
		look: nodes(func(_ *Facts, n *Node, add nodeAdder) {
			if n.Raft.Bytes > logMost {
				add(diagnostics.Warning, "Look for messages that repeat in its log.", "its raft log has %d MiB and %d entries",
					n.Raft.Bytes>>20, n.Raft.Entries)
			}
		}),
	},
	{
		Name:    "node_versions",
		Meaning: "The sidecars have different versions.",
		Why:     "Different versions may decide differently. They should run together only during an upgrade.",
		Remedy:  "Install the same version everywhere.",
		look: nodes(func(f *Facts, n *Node, add nodeAdder) {
			if first := f.answered(); first != nil && n.Version != first.Version {
				add(diagnostics.Warning, "Install the same version everywhere.", "it runs version %s, and %s runs %s",
					n.Version,
					first.Name, first.Version)
			}
		}),
	},
	{
		Name:    "node_settings",
		Meaning: "The sidecars have different configurations.",
		Why:     "The leader decides by its own configuration, so the next leader would decide differently.",
		Remedy:  "Copy the right file to all nodes, and restart the sidecars that had another one.",
		look: nodes(func(f *Facts, n *Node, add nodeAdder) {
			first := f.answered()
			if first == nil || first.Settings == nil || n.Settings == nil {
				return
			}
			var differ []string
			for part, digest := range n.Settings {
				if first.Settings[part] != digest {
					differ = append(differ, part)
				}
			}
			for part := range first.Settings {
				if _, ok := n.Settings[part]; !ok {
					differ = append(differ, part)
				}
			}
			if slices.Sort(differ); len(differ) > 0 {
				add(diagnostics.Warning, "Copy the right file to all nodes, and restart the sidecars that had another one.",
					"its configuration differs from that of %s in %s", first.Name, strings.Join(differ, ", "))
			}
		}),
	},
	{
		Name:    "node_clock",
		Meaning: "The clock of a node is wrong by more than 500 ms.",
		Why:     "Downtimes, anti_flap and the times in the history depend on the clocks. Leases do not.",
		Remedy:  "Run an NTP client on its host.",
		look: nodes(func(_ *Facts, n *Node, add nodeAdder) {
			if off, yes := n.Clock.off(); yes {
				add(diagnostics.Warning, "Run an NTP client on its machine.", "its clock is %s", off)
			}
		}),
	},
}

// storeChecks are the checks of Consul. Each node must reach it, because each can become the
// leader.
var storeChecks = []Check{
	{
		Name:    "consul_access",
		Meaning: "A sidecar cannot read or write the keys of the clusters in Consul.",
		Why:     "HAProxy and others read the primary from Consul. Any sidecar may have to write it there.",
		Remedy:  "Correct the Consul token or its policy: see docs/consul.md.",
		look: stores(func(_ *Facts, _ *Node, s *Store, add nodeAdder) {
			switch {
			case s.Denied:
				add(diagnostics.Error, "Give its token the rule key_prefix write, as docs/consul.md shows.", "%s", s.Error)
			case s.Error != "":
				add(diagnostics.Unknown, "Check the Consul agent and the network to it.", "%s", s.Error)
			}
		}),
	},
	{
		Name:    "consul_epoch",
		Meaning: "Consul has a newer route than the sidecars know.",
		Why:     "Remora never overwrites a newer epoch, so this Consul keeps an old primary.",
		Remedy:  "See docs/consul.md#every-update-is-refused-as-older.",
		look: stores(func(f *Facts, _ *Node, s *Store, add nodeAdder) {
			for _, c := range f.Clusters {
				if have := s.Epochs[c.Name]; c.Epoch > 0 && have > c.Epoch {
					add(diagnostics.Error,
						"If another fleet writes there, give each its own prefix. Otherwise delete the cluster's keys and run remora kv submit.",
						"it has epoch %d of %s, and the sidecars are at %d", have, c.Name, c.Epoch)
				}
			}
		}),
	},
}

type nodeAdder = func(severity diagnostics.Severity, advice, format string, args ...any)

// nodes returns a check that calls look for every node that answered.
func nodes(look func(*Facts, *Node, nodeAdder)) func(*Facts) []hit {
	return func(f *Facts) (hits []hit) {
		for i := range f.Nodes {
			n := &f.Nodes[i]
			if n.Error != "" {
				continue
			}
			look(f, n, func(severity diagnostics.Severity, advice, format string, args ...any) {
				hits = append(hits, hit{severity: severity, where: n.Name, sentence: fmt.Sprintf(format, args...),
					advice: diagnostics.Advice{Text: advice}})
			})
		}
		return hits
	}
}

func stores(look func(*Facts, *Node, *Store, nodeAdder)) func(*Facts) []hit {
	return func(f *Facts) (hits []hit) {
		for i := range f.Nodes {
			n := &f.Nodes[i]
			for j := range n.Stores {
				s := &n.Stores[j]
				look(f, n, s, func(severity diagnostics.Severity, advice, format string, args ...any) {
					where := fmt.Sprintf("%s's consul %s", n.Name, s.Name)
					if s.Agent != "" && s.Agent != s.Name {
						where += " (" + s.Agent + ")"
					}
					hits = append(hits, hit{severity: severity, where: where, sentence: fmt.Sprintf(format, args...),
						advice: diagnostics.Advice{Text: advice}})
				})
			}
		}
		return hits
	}
}

// answered returns the node with which the others are compared: the one that collected the facts,
// or else the first one that answered.
func (f *Facts) answered() *Node {
	var first *Node
	for i := range f.Nodes {
		switch n := &f.Nodes[i]; {
		case n.Error != "":
		case n.Name == f.Node:
			return n
		case first == nil:
			first = n
		}
	}
	return first
}
