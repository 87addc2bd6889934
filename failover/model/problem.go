package model

import (
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Problem is an entry of the catalogue. Its texts are complete sentences.
type Problem struct {
	// Finding, Check and Rule are its codes. A code is empty if it does not appear in that form.
	Finding, Check, Rule string
	Meaning              string
	// Why is the reason why the problem matters, unless Meaning contains it. Each check has it.
	Why string
	// Remedy is what an operator can do. CLUSTER and SERVER stand for names.
	Remedy string

	// IsWaivable is true if a forced request continues in spite of the rule.
	IsWaivable bool
	// Effect is what happens after a waiver, as a clause. SERVER stands for the new primary.
	Effect string
	// RefusalTitle has at most twelve words. SUBJECT stands for a server.
	RefusalTitle string
	// Command is the shell command of the remedy for a refusal, with the same placeholders.
	Command string
}

// Anchor names the section of the problem in docs/reference/messages.md. A check and a rule can
// have the same code, and different problems.
func (p Problem) Anchor() string {
	if p.Finding != "" {
		return strings.ToLower(p.Finding)
	}
	if p.Check != "" {
		return "check-" + p.Check
	}
	return "refusal-" + p.Rule
}

// WithNames replaces the placeholders CLUSTER and SERVER.
func WithNames(text, cluster string, server topology.Addr) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "CLUSTER", cluster), "SERVER", server.ShellWord())
}
