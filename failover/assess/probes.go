package assess

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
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

// ObserverEvidence lists what each sidecar saw of a server, and when.
func (c *Cluster) ObserverEvidence(s *Server) []string {
	if s == nil {
		return nil
	}
	var lines []string
	for _, v := range s.Views {
		line := fmt.Sprintf("%s: %s %s %s", v.Observer, s.Addr, reachWords[v.Reach], c.Ago(v.At))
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

// ObserversOfFailure lists the sidecars that consider a server dead.
func (c *Cluster) ObserversOfFailure(s *Server) []string {
	var names []string
	for _, v := range s.Views {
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

// Addrs returns the addresses of servers.
func Addrs(list []*Server) []topology.Addr {
	names := make([]topology.Addr, len(list))
	for i, x := range list {
		names[i] = x.Addr
	}
	return names
}

// Ago returns the age of a time at the snapshot, such as "3 s ago", or "never" for the zero time.
func (c *Cluster) Ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return phrase.Duration(c.Snapshot.TakenAt.Sub(t)) + " ago"
}

// LastSeen returns the age of the last reading of a server: "last seen 3 s ago" or "never seen".
func (c *Cluster) LastSeen(s *Server) string {
	if s == nil || s.ReadAt.IsZero() {
		return "never seen"
	}
	return fmt.Sprintf("last seen %s", c.Ago(s.ReadAt))
}

// ProbeFailures returns why the current probes of a server have failed, once for each kind.
func (c *Cluster) ProbeFailures(s *Server) (list []model.Cause) {
	if s == nil {
		return nil
	}
	for _, v := range s.Views {
		isOld := c.Snapshot.TakenAt.Sub(v.At) > c.Policy.Detection.MaxAge.D()
		if isOld || v.Reach == topology.Answered || v.Reach == topology.Unknown {
			continue
		}
		if v.Reach == topology.Replaced {
			v.Cause = topology.CauseOtherServer
		}
		x := model.CauseOn(s.Addr, v.Cause, v.At).Quoting(v.Error)
		if !slices.ContainsFunc(list, func(o model.Cause) bool { return o.Kind == x.Kind }) {
			list = append(list, x)
		}
	}
	return list
}

// RemedyFor describes what helps against a connection that fails with a class of error.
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

// The findings that report a replica which is not connected to its source.
const (
	CodeCannotConnectToPrimary model.Code = "FirstTierReplicaFailingToConnectToMaster"
	CodeCannotConnectToSource  model.Code = "ReplicaFailingToConnect"
	CodeUpstreamStopped        model.Code = "UpstreamStopped"
)

// connectTime is how long a replica gets to connect to its source without help.
const connectTime = 3 * time.Second

// SidecarsCutOff names the sidecars that cannot reach a server which others reach. A probe from
// before the start of the server says nothing about the network.
func (c *Cluster) SidecarsCutOff(s *Server) []string {
	if s.Reach != topology.Up && s.Reach != topology.Stuck {
		return nil
	}
	var firstRead time.Time
	if s.WasRead() && s.state.Boot != "" { // otherwise each reading counts as the first
		_, firstRead = s.Running()
	}
	return slices.DeleteFunc(c.ObserversOfFailure(s), func(node string) bool {
		v, _ := xslices.Find(s.Views, func(v topology.View) bool { return v.Observer == node })
		return v.At.Before(firstRead)
	})
}

// WhyUnreadable returns the reason why there is no recent reading of a server, with the server's
// error if it responds.
func (c *Cluster) WhyUnreadable(a topology.Addr) string {
	if c.Server(a).AcceptsLogins() {
		return "it accepts logins, but its status query does not end"
	}
	if s := c.Server(a); s != nil && s.Reach == topology.Stuck {
		if v, ok := xslices.Find(s.Views, func(v topology.View) bool { return v.Alive() && v.Error != "" }); ok {
			return v.Error
		}
	}
	return c.Reach(a).Describe()
}

// KeepsConnecting reports whether a receiver has had time to connect, and a new attempt could
// succeed. An attempt at a former address of the source lasts for replica_net_timeout.
func (c *Cluster) KeepsConnecting(s *Server, x *Channel) bool {
	if x == nil || x.IO != topology.ThreadConnecting || x.IOErrno == topology.AccessDenied {
		return false
	}
	codes := []model.Code{CodeCannotConnectToPrimary, CodeCannotConnectToSource, CodeUpstreamStopped}
	return s.Fresh() && slices.ContainsFunc(c.ActiveFindings, func(f model.ActiveFinding) bool {
		return f.Server == s.Addr && slices.Contains(codes, f.Code) && s.ReadAt.Sub(f.Since) >= connectTime
	})
}

// WouldDisconnect names the replica that would lose its connection if a server connected to a
// source; nil if none would. A source keeps one connection for each ID. The two replicas would
// disconnect each other without end, and MariaDB can hang then.
func (c *Cluster) WouldDisconnect(s *Server, source topology.Addr) *reason.Reason {
	for _, r := range c.ReplicasOf(source) {
		if r != s && r.Fresh() && r.ChannelTo(source).IO != topology.ThreadNo && s.SharesID(r) {
			return reason.Newf(
				"%s has the same server ID as replica %s, so the two servers would disconnect each other from the source", s.Addr, r.Addr)
		}
	}
	return nil
}

// UnreachableBySidecar returns for each sidecar the servers that it cannot reach although other
// sidecars reach them. Sidecars without such servers are not in the map.
func (c *Cluster) UnreachableBySidecar() map[string][]topology.Addr {
	blind := map[string][]topology.Addr{}
	for _, s := range c.Servers {
		for _, name := range c.SidecarsCutOff(s) {
			blind[name] = append(blind[name], s.Addr)
		}
	}
	return blind
}
