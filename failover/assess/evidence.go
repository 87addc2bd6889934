package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

var reachWords = map[topology.Reach]string{
	topology.Unknown:       "not probed",
	topology.Answered:      "answered",
	topology.Denied:        "denied access",
	topology.InvalidAnswer: "sent an invalid response",
	topology.Refused:       "refused the connection",
	topology.TimedOut:      "timed out",
	topology.Replaced:      "has been replaced",
}

// ObserverEvidence lists what each sidecar saw of an instance, and when.
func (c *Cluster) ObserverEvidence(i *Server) []string {
	if i == nil {
		return nil
	}
	var lines []string
	for _, v := range i.Views {
		line := fmt.Sprintf("%s: %s %s %s", v.Observer, i.Addr, reachWords[v.Reach], c.Ago(v.At))
		if v.Failures > 1 {
			line += fmt.Sprintf(" (%d times in a row)", v.Failures)
		}
		if v.Error != "" && !strings.Contains(v.Error, reachWords[v.Reach]) {
			line += ": " + v.Error
		}
		lines = append(lines, line)
	}
	return lines
}

// ReplicaEvidence lists what the replicas report about their source.
func (c *Cluster) ReplicaEvidence(source topology.Addr) []string {
	var lines []string
	for _, r := range c.ReplicasOf(source) {
		src := r.ChannelTo(source)
		switch {
		case !r.Fresh():
			lines = append(lines, fmt.Sprintf("%s: unavailable (%s), %s", r.Addr, r.Reach.Describe(), c.LastSeen(r)))
		case src.Silence != nil:
			lines = append(lines, fmt.Sprintf("%s: Replica_IO_Running=%s, last event %s ago",
				r.Addr, OrUnknown(src.IO), phrase.Duration(src.Silence.D())))
		default:
			lines = append(lines, fmt.Sprintf("%s: Replica_IO_Running=%s", r.Addr, OrUnknown(src.IO)))
		}
	}
	return lines
}

// OrUnknown returns the state of a thread, or "unknown".
func OrUnknown(t topology.Thread) string {
	if t == "" {
		return "unknown"
	}
	return string(t)
}

// ObserversOfFailure lists the sidecars that consider an instance dead.
func (c *Cluster) ObserversOfFailure(i *Server) []string {
	var names []string
	for _, v := range i.Views {
		if c.Snapshot.TakenAt.Sub(v.At) <= c.Policy.Detection.MaxAge.D() && v.Dead(c.Policy.Detection.FailureThreshold) {
			names = append(names, v.Observer)
		}
	}
	return names
}

// ClipSet shortens a GTID set for a sentence.
func ClipSet(set gtid.Set) string {
	const limit = 120
	text := set.String()
	if len(text) <= limit {
		return text
	}
	return text[:limit] + "…"
}

// Addrs returns the addresses of instances.
func Addrs(list []*Server) []topology.Addr {
	names := make([]topology.Addr, len(list))
	for i, x := range list {
		names[i] = x.Addr
	}
	return names
}

// DowntimeNote completes a sentence about an instance if all of its replicas are in downtime.
func (c *Cluster) DowntimeNote(source topology.Addr) string {
	replicas := c.ReplicasOf(source)
	for _, r := range replicas {
		if c.Downtime(r.Addr) == nil {
			return ""
		}
	}
	return phrase.When(len(replicas) > 0, "; all replicas of %s are in downtime", source)
}

// Ago says how long before the snapshot something happened.
func (c *Cluster) Ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return phrase.Duration(c.Snapshot.TakenAt.Sub(t)) + " ago"
}

// LastSeen says when an instance was last read: "last seen 3 s ago" or "never seen".
func (c *Cluster) LastSeen(i *Server) string {
	if i == nil || i.ReadAt.IsZero() {
		return "never seen"
	}
	return "last seen " + c.Ago(i.ReadAt)
}

// ProbeFailures returns why the current probes of a server have failed, once for each kind.
func (c *Cluster) ProbeFailures(i *Server) (list []model.Cause) {
	if i == nil {
		return nil
	}
	for _, v := range i.Views {
		isOld := c.Snapshot.TakenAt.Sub(v.At) > c.Policy.Detection.MaxAge.D()
		if isOld || v.Reach == topology.Answered || v.Reach == topology.Unknown {
			continue
		}
		if v.Reach == topology.Replaced {
			v.Cause = topology.CauseOtherServer
		}
		x := model.CauseOn(i.Addr, v.Cause, v.At).Quoting(v.Error)
		if !slices.ContainsFunc(list, func(o model.Cause) bool { return o.Kind == x.Kind }) {
			list = append(list, x)
		}
	}
	return list
}

// RemedyFor says what helps against a connection that fails with a class of error.
func RemedyFor(kind topology.CauseKind) string {
	switch kind {
	case topology.CauseLoginRefused:
		return "fix Remora's account on that server, or correct mysql.user and mysql.password on the sidecars"
	case topology.CauseTLS:
		return "compare mysql.tls on the sidecars with the certificate and the TLS settings of that server"
	case topology.CauseNameResolution:
		return "check the DNS record, and the name servers that the sidecars use"
	case topology.CauseConnectionLimit:
		return "end unneeded sessions on that server, or raise its connection limit"
	case topology.CauseTimeout:
		return "log in to that server from the host of a sidecar, and find out what takes long"
	default:
		return "fix the cause of that error"
	}
}
