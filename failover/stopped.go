package failover

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Stopped is since when clients cannot write, as far as the current leader has observed it. A time
// is zero if it does not apply, or if it began before the term of the leader.
type Stopped struct {
	Last    Possible  `json:"last,omitempty"`   // the last known answer; empty: none in this term
	Some    time.Time `json:"some,omitzero"`    // since when some clients cannot write
	All     time.Time `json:"all,omitzero"`     // since when no client can write
	Unknown time.Time `json:"unknown,omitzero"` // since when the answer is unknown
}

// briefly is how long the answer may be unknown at the start of an outage. The outage then began
// when the answer became unknown.
const briefly = 5 * time.Second

// Next returns the observation after a new answer.
func (s Stopped) Next(p Possible, now time.Time) Stopped {
	began := now
	if !s.Unknown.IsZero() && now.Sub(s.Unknown) <= briefly {
		began = s.Unknown
	}
	next := Stopped{Last: p}
	switch {
	case p == WritesUnknown:
		next = s
		if s.Unknown.IsZero() && s.Last != "" {
			next.Unknown = now
		}
	case p == WritesPossible || s.Last == "":
	case s.Last == WritesPossible:
		next.Some = began
		if p == WritesImpossible {
			next.All = began
		}
	default:
		next.Some = s.Some
		if p == WritesImpossible {
			next.All = s.All
			if s.Last == WritesPartly {
				next.All = began
			}
		}
	}
	return next
}

// stoppedSince returns since when an answer is true; zero if that is not known.
func stoppedSince(f *facts, p Possible) time.Time {
	s := f.c.ObservedWriter.Writes.Next(p, f.s.TakenAt)
	switch in := f.c.Intent; {
	case p == WritesUnknown:
		return s.Unknown
	case p == WritesPartly:
		return s.Some
	case !s.All.IsZero():
		return s.All
	case in != nil && !f.routed(): // an earlier leader began the recovery
		if held, _ := WriteInterruption(f.c); in.LastWritable.IsZero() {
			return held
		}
		return localTime(f, in.LastWritable)
	case f.dead(f.primary) && f.prim.State.Writable():
		return f.prim.ReadAt
	}
	return time.Time{}
}

var (
	quotedCommand = regexp.MustCompile("`(remora [^`]+)`")
	sqlAction     = regexp.MustCompile(`((?:SET GLOBAL server_id=\d+; )?START (?:SLAVE|REPLICA)|SET GLOBAL \w+=0)` +
		` on ((?:\S+:\d+(?:, | and )?)+)`)
	serviceAction = regexp.MustCompile(`(Start|Restart) (?:ProxySQL|the (sidecar)) on (\S+)\.`)
)

// commandFor returns a shell command for an action; empty if there is none.
func commandFor(f *facts, action string) string {
	if m := quotedCommand.FindStringSubmatch(action); m != nil {
		if _, rest, ok := strings.Cut(action, m[0]+" and SET GLOBAL "); ok {
			statement, _, _ := strings.Cut(rest, ". ")
			return m[1] + " && " + commandFor(f, "SET GLOBAL "+statement)
		}
		return m[1]
	}
	if m := sqlAction.FindStringSubmatch(action); m != nil {
		client := "mysql"
		if f.prim != nil && f.prim.State != nil && f.prim.State.Flavor == "mariadb" {
			client = "mariadb"
		}
		var list []string
		for _, a := range strings.Split(strings.ReplaceAll(m[2], " and ", ", "), ", ") {
			if addr := topology.Addr(a); a != "" {
				list = append(list, fmt.Sprintf("%s -h %s -P %d -e '%s'", client, addr.Host(), addr.Port(), m[1]))
			}
		}
		return strings.Join(list, " && ")
	}
	if m := serviceAction.FindStringSubmatch(action); m != nil {
		service := "proxysql"
		if m[2] != "" {
			service = "remora"
		}
		// With the host, nobody restarts the service on another node by mistake.
		return fmt.Sprintf("ssh %s systemctl %s %s", m[3], strings.ToLower(m[1]), service)
	}
	return ""
}
