package model

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Certainty describes how far the evidence supports a statement. The wording of a sentence follows
// it.
type Certainty string

// The certainties.
const (
	CertaintyKnown    Certainty = "known"    // Remora has measured it
	CertaintyPossible Certainty = "possible" // the evidence fits, but does not prove it
	CertaintyUnknown  Certainty = "unknown"
)

// Cause is the statement "this is the cause", with its evidence.
type Cause struct {
	// Kind is what Remora has observed, such as "timeout" or "lock".
	Kind topology.CauseKind `json:"kind"`
	// Certainty is known, possible or unknown.
	Certainty Certainty     `json:"certainty"`
	Server    topology.Addr `json:"server,omitempty"`
	// Node is set instead of Server for a sidecar or its proxy.
	Node string `json:"node,omitempty"`
	// SeenAt is the time of the evidence.
	SeenAt time.Time `json:"seen_at,omitzero"`
	// Error quotes the error that is the evidence, if there is one.
	Error string `json:"error,omitempty"`
}

// CauseOn returns a cause that was observed on a server. It is known unless its kind is unknown.
func CauseOn(a topology.Addr, kind topology.CauseKind, seenAt time.Time) Cause {
	if kind == "" || kind == topology.CauseUnknown {
		return Cause{Kind: topology.CauseUnknown, Certainty: CertaintyUnknown, Server: a, SeenAt: seenAt}
	}
	return Cause{Kind: kind, Certainty: CertaintyKnown, Server: a, SeenAt: seenAt}
}

// CauseAt is [CauseOn] for a sidecar or its proxy.
func CauseAt(node string, kind topology.CauseKind, seenAt time.Time) Cause {
	x := CauseOn("", kind, seenAt)
	x.Node = node
	return x
}

// Quoting adds the error that is the evidence.
func (x Cause) Quoting(text string) Cause {
	x.Error = text
	return x
}

// Because adds the causes that the sentence of an answer describes.
func (w Writes) Because(causes ...Cause) Writes {
	w.Causes = slices.Concat(w.Causes, causes)
	return w
}
