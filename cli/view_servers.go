package cli

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

func viewServers(p *page, list []api.ServerStatus, watchers bool) {
	t := &table{head: []string{"SERVER", "ROLE", "STATE", "MODE", "REPLICATION", "LAG", "READS", "VERSION"}}
	looks := &table{head: []string{"SERVER", "READ", "OBSERVED BY"}}
	for _, i := range list {
		reads := cell{"no", plain}
		if i.ServesReads {
			reads.text = "yes"
		}
		lag := spanOf(i.Lag)
		if i.Reach != topology.Up {
			lag = "" // an old value
		}
		number, _, _ := strings.Cut(i.Version, "-")
		t.add(i.Addr, cell{i.Role, roleTone(i.Role)}, cell{string(i.Reach), reachTone(i.Reach)},
			writable(&i), replication(&i), lag, reads, number)
		read := ""
		if i.ReadingAge != nil {
			read = phrase.Duration(i.ReadingAge.D()) + " ago"
		}
		looks.add(i.Addr, read, watchedBy(i.Observers))
	}
	for _, x := range []*table{t, looks} {
		if len(x.rows) > 0 && (x == t || watchers) {
			p.gap()
			p.table(2, x)
		}
	}
}

// replication shows the source of a server, or why it does not replicate.
func replication(i *api.ServerStatus) cell {
	switch {
	case i.Source == "":
		return cell{}
	case i.Reach != topology.Up:
		return cell{"not known", dim}
	case i.IO == topology.ThreadNo && i.SQL == topology.ThreadNo:
		return cell{"stopped", bad}
	case i.IO == topology.ThreadNo:
		return cell{"IO thread stopped", bad}
	case i.SQL == topology.ThreadNo:
		return cell{"SQL thread stopped", bad}
	case i.Silence != nil:
		return cell{"nothing received for " + long(i.Silence.D()), warn}
	case i.IO == topology.ThreadConnecting:
		return cell{"connecting to " + string(i.Source), warn}
	default:
		return cell{"from " + string(i.Source), plain}
	}
}

// writable shows whether a server is writable, with a question mark if the last reading is old.
func writable(i *api.ServerStatus) cell {
	c := cell{"rw", plain}
	if i.ReadOnly {
		c.text = "ro"
	} else if i.Role != "primary" {
		c.tone = bad
	}
	switch {
	case i.Reach == topology.Up:
		return c
	case i.Version == "":
		return cell{}
	default:
		return cell{c.text + "?", dim}
	}
}

// watchedBy lists the sidecars that probed a server, when, and the error if that failed.
func watchedBy(list []api.Observer) cell {
	c := cell{"nobody", warn}
	var parts []string
	for _, w := range list {
		text := fmt.Sprintf("%s %s ago", w.Node, phrase.Duration(w.Age.D()))
		if w.Reach == topology.Answered {
			c.tone = plain
		} else {
			text += fmt.Sprintf(" (%s)", w.Reach)
		}
		parts = append(parts, text)
	}
	if len(parts) > 0 {
		c.text = strings.Join(parts, ", ")
	}
	return c
}

func roleTone(role string) tone {
	switch role {
	case "leader", "primary":
		return good
	case "silent", "detached":
		return bad
	case "unknown", "candidate":
		return warn
	default:
		return plain
	}
}

func reachTone(v topology.Reachability) tone {
	switch v {
	case topology.Up:
		return good
	case topology.Down, topology.Stuck:
		return bad
	default:
		return warn
	}
}
