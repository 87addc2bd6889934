package proxysql

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/reason"
)

// change is one difference between what a table has and what is wanted.
type change struct {
	Row  row    // as wanted
	Have *row   // nil: missing
	Why  string // "status ONLINE, want OFFLINE_HARD"
}

// String describes the difference for people.
func (c change) String() string {
	return fmt.Sprintf("%s in hostgroup %d: %s", c.Row.addr(), c.Row.Hostgroup, c.Why)
}

// rowKey is a row's primary key.
type rowKey struct {
	Hostgroup int
	Host      string
	Port      int
}

func (r row) key() rowKey { return rowKey{r.Hostgroup, r.Host, r.Port} }

func byKey(rows []row) map[rowKey]row {
	m := make(map[rowKey]row, len(rows))
	for _, r := range rows {
		m[r.key()] = r
	}
	return m
}

// diff lists the changes that turn `have` into `want` in memory. Both contain rows of the managed
// hostgroups, and want contains every row of have.
func diff(have, want []row) []change {
	var changes []change
	has := byKey(have)
	for _, w := range want {
		h, ok := has[w.key()]
		if !ok {
			changes = append(changes, change{Row: w, Why: fmt.Sprintf("missing, expected %s", w.Status)})
			continue
		}
		if why := compare(h, w); why != nil {
			changes = append(changes, change{Row: w, Have: &h, Why: why.String()})
		}
	}
	return changes
}

// diffRuntime lists where runtime differs from what memory `want`s after a LOAD. There,
// OFFLINE_HARD equals no row, SHUNNED is ProxySQL's own state of an ONLINE server, and the weight
// of a server without traffic does not matter. The weight of writers belongs to the operator, also
// when it is loaded.
func diffRuntime(have, want []row, hg Hostgroups) []change {
	var changes []change
	has, wanted := byKey(have), byKey(want)
	for _, w := range want {
		h, ok := has[w.key()]
		if !ok {
			if w.Status == online || w.Status == offlineSoft {
				changes = append(changes, change{Row: w, Why: fmt.Sprintf("absent, expected %s", w.Status)})
			}
			continue
		}
		if h.Status == shunned && w.Status == online {
			h.Status = online
		}
		if w.Status != online || w.Hostgroup != hg.Reader {
			h.Weight = w.Weight
		}
		if why := compare(h, w); why != nil {
			changes = append(changes, change{Row: w, Have: &h, Why: why.String()})
		}
	}
	for _, h := range have {
		if _, ok := wanted[h.key()]; !ok && h.Status != offlineHard {
			w := h
			w.Status = offlineHard
			changes = append(changes, change{Row: w, Have: &h, Why: fmt.Sprintf("status %s, expected no row", h.Status)})
		}
	}
	slices.SortFunc(changes, func(a, b change) int { return compareRows(a.Row, b.Row) })
	return changes
}

func compare(have, want row) *reason.Reason {
	if have.Status != want.Status {
		return reason.Newf("status %s, expected %s", have.Status, want.Status)
	}
	return reason.If(have.Weight != want.Weight, "weight %d, expected %d", have.Weight, want.Weight)
}
