package diagnostics

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
)

// Severity describes how serious a finding is.
type Severity string

// The severities, the worst first.
const (
	Error   Severity = "error"   // a failover would fail, or lose acknowledged transactions
	Warning Severity = "warning" // a failover would be slower, or need an operator
	Unknown Severity = "unknown" // the check failed
	Hint    Severity = "advice"  // a possible improvement
)

// Severities lists all severities, the worst first.
var Severities = []Severity{Error, Warning, Unknown, Hint}

// Finding is what a check found in one place.
type Finding struct {
	// Check is the name of the check.
	Check string `json:"check"`
	// Severity describes how serious the problem is.
	Severity Severity `json:"severity"`
	// Cluster is empty if the finding concerns the whole fleet.
	Cluster string `json:"cluster,omitempty"`
	// Location is a server, or has the form "NODE", "NODE's proxy" or "NODE's store east".
	Location string `json:"location"`
	// Message describes the problem.
	Message string `json:"message"`
	// Reason is the reason why the problem matters.
	Reason string `json:"reason"`
	// Advice is what an operator should do.
	Advice Advice `json:"advice,omitzero"`
	// Fix is what --fix would do; nil: only an operator can correct it.
	Fix *Fix `json:"fix,omitempty"`
}

// Report is the result of all checks.
type Report struct {
	// Node is the sidecar that collected the facts.
	Node string `json:"node"`
	// Clusters are the names of the examined clusters.
	Clusters []string `json:"clusters"`
	// Servers is the number of examined servers.
	Servers int `json:"servers"`
	// Sidecars is the number of examined sidecars.
	Sidecars int `json:"sidecars"`
	// Checks is the number of checks in the catalogue.
	Checks int `json:"checks"`
	// Ready is true if the preflight of each cluster has found no obstacle. Only the leader knows
	// that.
	Ready bool `json:"ready"`
	// Verdict is what [Report.Judge] says.
	Verdict string `json:"verdict,omitempty"`
	// Readiness contains the results of these preflights.
	Readiness []ClusterReadiness `json:"readiness,omitempty"`
	// Paused are the clusters in which Remora starts no failover, because somebody paused them.
	Paused []string `json:"paused,omitempty"`
	// Findings are the problems that the checks found.
	Findings []Finding `json:"findings"`
}

// Worst returns the highest severity of the findings; empty if there are none.
func (r Report) Worst() Severity {
	for _, s := range Severities {
		if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == s }) {
			return s
		}
	}
	return ""
}

// Judge says what the findings mean for a failover; empty if only the readiness can tell.
func (r Report) Judge() string {
	switch {
	case r.Worst() == Error:
		return "A failover may fail or lose transactions."
	case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == Unknown }):
		return "The incomplete checks can hide a problem."
	case len(r.Paused) > 0:
		return "Remora will not fail over these paused clusters: " + strings.Join(r.Paused, ", ") + "."
	case r.Ready:
		return "These settings permit a failover."
	}
	return ""
}

// Fixes returns everything that --fix can correct.
func (r Report) Fixes() []Fix {
	var list []Fix
	for _, f := range r.Findings {
		if f.Fix != nil {
			list = append(list, *f.Fix)
		}
	}
	return list
}

// ClusterReadiness indicates whether a cluster is ready for a failover.
type ClusterReadiness struct {
	Cluster string `json:"cluster"`
	// Readiness is the result of the preflight.
	Readiness model.Readiness `json:"readiness"`
}
