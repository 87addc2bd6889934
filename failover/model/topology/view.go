package topology

import (
	"slices"
	"time"
)

// Reach describes how the last attempt to read a server ended.
type Reach string

// The results of a probe.
const (
	Unknown       Reach = ""          // not probed, or the view is too old
	Answered      Reach = "answered"  // the sidecar read the complete state
	Denied        Reach = "denied"    // the server refused the login: wrong credentials, too many connections
	InvalidAnswer Reach = "garbled"   // the answer is invalid, for example because the server is not MySQL
	Refused       Reach = "refused"   // the host refused or reset the connection
	TimedOut      Reach = "timed_out" // no answer within the time limit
	Replaced      Reach = "replaced"  // another server answers at the address of the server
)

// View is what one sidecar last observed of one server.
type View struct {
	// Observer is the name of the sidecar.
	Observer string `json:"observer"`
	Server   Addr   `json:"server"`
	// At is the end of the probe, on the clock of the node that has the view.
	At time.Time `json:"at"`
	// Reach is the result of the probe.
	Reach Reach `json:"reach"`
	// Failures is the number of consecutive probes without an answer.
	Failures int `json:"failures,omitempty"`
	// Error is the reason why the probe failed.
	Error string `json:"error,omitempty"`
	// Cause is the class of that error.
	Cause CauseKind `json:"cause,omitempty"`
	// AcceptsLogin is true if the probe has logged in, and only its query has timed out.
	AcceptsLogin bool `json:"accepts_login,omitempty"`
	// IsUnconnected is true if the probe could not open a TCP connection.
	IsUnconnected bool `json:"is_unconnected,omitempty"`
	// IsIntermittent is true if the server has answered and timed out in turn in the last seconds.
	IsIntermittent bool `json:"is_intermittent,omitempty"`
	// IsShuttingDown is true if the server has answered with the error for a shutdown, and has refused
	// each connection since.
	IsShuttingDown bool `json:"is_shutting_down,omitempty"`
	// WasRefused is true if the server has refused a connection since it last answered this observer.
	// So its process has ended, whatever its host does now.
	WasRefused bool `json:"was_refused,omitempty"`
	// HasNeverAnswered is true if the server has not answered since this observer has started.
	HasNeverAnswered bool `json:"has_never_answered,omitempty"`
	// Errno is the number of the error, if the server returned one.
	Errno int      `json:"errno,omitempty"`
	Took  Duration `json:"took,omitempty"`
	// RoundTrip is the time of the fastest recent probes of this observer; zero before the first
	// answer.
	RoundTrip Duration `json:"round_trip,omitempty"`

	// State is the last complete reading of this observer, or nil. StateAt is its time. It can be
	// older than At.
	State *State `json:"state,omitempty"`
	// StateAt is the time of State. It can be older than At.
	StateAt time.Time `json:"state_at,omitzero"`
	// RefusedSince is since when the server has refused each connection. Reports do not contain it.
	RefusedSince time.Time `json:"-"`
	// IsPortClosed is true if the kernel has refused the connection. Reports do not contain it.
	IsPortClosed bool `json:"-"`
}

// Allow returns the time limit for work on a server: its limit on loopback, and 30 round trips. The
// longest sequences, a preflight and the handshake of a replica, need fewer.
func Allow(limit time.Duration, roundTrip Duration) time.Duration { return limit + 30*roundTrip.D() }

// RoundTrip returns the longest round trip from a sidecar to the server; zero if none is known.
func (s *Server) RoundTrip() (longest Duration) {
	for _, v := range s.Views {
		longest = max(longest, v.RoundTrip)
	}
	return longest
}

// AcceptsLogins reports whether a current probe has logged in to a server that no sidecar can read.
// A failover treats it like one that is down, but a restart may not help.
func (s *Server) AcceptsLogins() bool {
	return s.Reach != Up && slices.ContainsFunc(s.Views, func(v View) bool { return v.Reach == TimedOut && v.AcceptsLogin })
}

// readingBegan returns when the observer asked for State. A reading that began later can have ended
// earlier, because observers have different distances.
func (v View) readingBegan() time.Time {
	if v.Reach != Answered {
		return v.StateAt
	}
	return v.StateAt.Add(-v.Took.D())
}

// Alive reports whether the server answered, even if the answer was an error.
func (v View) Alive() bool {
	return v.Reach == Answered || v.Reach == Denied || v.Reach == InvalidAnswer
}

// Dead reports whether this observer considers the server dead: after one refused connection, after
// an answer of another server, or after `timeouts` consecutive timeouts.
func (v View) Dead(timeouts int) bool {
	switch v.Reach {
	case Refused, Replaced:
		return true
	case TimedOut:
		return v.Failures >= max(timeouts, 1)
	default:
		return false
	}
}

// RepeatsRefusal reports whether a view only confirms several earlier refusals, so it is not
// urgent.
func (v View) RepeatsRefusal(before View) bool {
	return v.Reach == Refused && before.Reach == Refused && before.Failures >= 2
}
