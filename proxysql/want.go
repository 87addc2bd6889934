package proxysql

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// checkRoute returns why a route cannot be applied.
func checkRoute(route topology.Route, hg Hostgroups) error {
	switch {
	case route.Cluster == "":
		return errors.New("the route has no cluster name")
	case route.Epoch == 0:
		return fmt.Errorf("the route for %s has no epoch", route.Cluster)
	}
	return hg.Validate()
}

// maxWeight is the maximum in ProxySQL. A greater one would fail the whole update.
const maxWeight = 10_000_000

// wantedRow is the wanted state of one row.
type wantedRow struct {
	Status status
	Weight int           // 0: unchanged
	Like   *topology.Row // the row in other proxies; nil: unknown
}

// want lists the wanted rows, one for each known server and hostgroup.
//
// The writer is ONLINE if the route is open, OFFLINE_SOFT if it is paused or held, and
// otherwise OFFLINE_HARD like all others. A reader is ONLINE with the weight of the route if it has
// one, or OFFLINE_SOFT if
// it is leaving, so that running reads end without an error. Other servers are OFFLINE_HARD in
// the reader hostgroup, because sessions must not wait for a dead one. Only the writer is
// OFFLINE_SOFT there, so that reads on a new primary end without an error. A paused writer gets no
// new reads, because its sessions will be ended. Without other readers, ProxySQL holds the reads.
func want(route topology.Route, hg Hostgroups) map[place]wantedRow {
	wanted := make(map[place]wantedRow)
	for _, a := range known(route) {
		wanted[place{hg.Writer, a}] = wantedRow{Status: offlineHard}
		wanted[place{hg.Reader, a}] = wantedRow{Status: offlineHard}
	}
	if w := route.Writer; w != "" {
		switch route.Mode {
		case topology.Open:
			wanted[place{hg.Writer, w}] = wantedRow{Status: online}
			wanted[place{hg.Reader, w}] = wantedRow{Status: offlineSoft}
		case topology.Paused:
			wanted[place{hg.Writer, w}] = wantedRow{Status: offlineSoft}
			wanted[place{hg.Reader, w}] = wantedRow{Status: offlineSoft}
		case topology.Fenced: // all rows are OFFLINE_HARD already
		}
	}
	if route.IsHeld && route.Mode == topology.Open {
		wanted[place{hg.Writer, route.Writer}] = wantedRow{Status: offlineSoft}
	}
	if route.IsStandby {
		wanted[place{hg.Writer, route.Writer}] = wantedRow{Status: offlineHard}
	}
	for _, a := range route.Forward {
		wanted[place{hg.Writer, a}] = wantedRow{Status: forwardStatus(route)}
	}
	for _, r := range route.Readers {
		if r.Leaving || (route.Mode == topology.Paused && r.Addr == route.Writer) {
			wanted[place{hg.Reader, r.Addr}] = wantedRow{Status: offlineSoft}
			continue
		}
		wanted[place{hg.Reader, r.Addr}] = wantedRow{Status: online, Weight: min(max(r.Weight, 0), maxWeight)}
	}
	for n, r := range route.Rows {
		at := place{hg.Reader, r.Name}
		if r.Writer {
			at.Hostgroup = hg.Writer
		}
		if w, ok := wanted[at]; ok {
			w.Like = &route.Rows[n]
			wanted[at] = w
		}
	}
	return wanted
}

// forwardStatus is the status of the rows that lead to the other site. A recovery within a standby
// does not concern them.
func forwardStatus(route topology.Route) status {
	switch {
	case route.Mode == topology.Fenced && !route.IsStandby:
		return offlineHard
	case route.HoldsForward:
		return offlineSoft
	}
	return online
}

// forwards reports whether a route allows a row of the writer hostgroup that leads to the other
// site.
func forwards(route topology.Route, r row) bool {
	wanted := forwardStatus(route)
	return slices.Contains(route.Forward, r.addr()) && wanted != offlineHard && (wanted == online || !r.Status.routed())
}

// onlineLimit is how many servers of the writer hostgroup may be ONLINE.
func onlineLimit(route topology.Route) int {
	if route.IsStandby {
		return max(1, len(route.Forward))
	}
	return 1
}

// known returns all servers that the route names.
func known(route topology.Route) []topology.Addr {
	addrs := slices.Concat(route.Servers, []topology.Addr{route.Writer})
	for _, r := range route.Readers {
		addrs = append(addrs, r.Addr)
	}
	return topology.SortAddrs(addrs)
}

// wantRows returns the rows that memory must contain: the existing ones with the wanted status and
// weight, and the missing ones. Rows of unknown servers become OFFLINE_HARD. Missing values are
// copied from `inform`, the rows of runtime.
func wantRows(have, inform []row, wanted map[place]wantedRow, hg Hostgroups) []row {
	var rows []row
	found := index(have)
	for _, r := range have {
		d, ok := wanted[r.place()]
		if !ok || found[r.place()].Host != r.Host {
			d = wantedRow{Status: offlineHard}
		}
		r.Status, r.Weight = d.Status, cmp.Or(d.Weight, r.Weight)
		rows = append(rows, r)
	}
	for p, d := range wanted {
		if _, ok := found[p]; ok {
			continue
		}
		r := newRow(p, have, inform, hg)
		if _, isLoaded := index(inform)[p]; d.Like != nil && !isLoaded {
			r = rowLike(p, d.Like)
		}
		r.Status, r.Weight = d.Status, cmp.Or(d.Weight, r.Weight)
		rows = append(rows, r)
	}
	return sortRows(rows)
}

// newRow creates the missing row of a server. The attributes of the server (TLS, compression, GTID
// port, comment) come from its row in the other hostgroup, and those of the hostgroup (limits,
// weight) from another row there. Each falls back to the other source.
func newRow(p place, have, inform []row, hg Hostgroups) row {
	r := row{Hostgroup: p.Hostgroup, Host: p.Addr.Host(), Port: p.Addr.Port(), Weight: 1, attributes: defaults()}
	other := hg.Writer + hg.Reader - p.Hostgroup
	if was, ok := index(inform)[p]; ok {
		was.Status = ""
		return was
	}
	twin, hasTwin := index(have)[place{other, p.Addr}]
	if !hasTwin {
		twin, hasTwin = index(inform)[place{other, p.Addr}]
	}
	sibling, hasSibling := firstIn(have, p.Hostgroup)
	switch {
	case hasTwin && hasSibling:
		r.attributes = twin.attributes
		r.MaxConnections, r.MaxReplicationLag = sibling.MaxConnections, sibling.MaxReplicationLag
		r.MaxLatencyMS = sibling.MaxLatencyMS
	case hasTwin:
		r.attributes = twin.attributes
		r.MaxReplicationLag = 0 // the limit is for readers; 0 means no limit
	case hasSibling:
		r.attributes = sibling.attributes
		r.Comment, r.GTIDPort = "", 0
	}
	if hasSibling && sibling.Weight > 0 {
		r.Weight = sibling.Weight
	}
	for _, o := range have { // a new server gets no more reads than any other
		if o.Hostgroup == p.Hostgroup && o.Status.routed() && o.Weight > 0 {
			r.Weight = min(r.Weight, o.Weight)
		}
	}
	if r.GTIDPort == r.Port {
		r.GTIDPort = 0 // ProxySQL refuses rows with equal ports
	}
	return r
}

// firstIn returns the first row of a hostgroup. It prefers rows that are in use.
func firstIn(rows []row, hostgroup int) (row, bool) {
	var best row
	ok := false
	for _, r := range rows {
		if r.Hostgroup != hostgroup {
			continue
		}
		isBetter := compareRows(r, best) < 0
		if r.Status.routed() != best.Status.routed() {
			isBetter = r.Status.routed()
		}
		if !ok || isBetter {
			best, ok = r, true
		}
	}
	return best, ok
}
