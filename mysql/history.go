package mysql

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

// domainLimit limits the GTID domains that a history contains.
const domainLimit = 10_000

// history reads a binary log to find the position before the reverted transactions, for each
// domain.
type history struct {
	heads  map[string]string // by domain: the last transaction before the reverted ones
	kept   gtid.Set          // the transactions that are not reverted
	cut    map[string]bool   // domains with a reverted transaction
	mixed  string            // a transaction after a reverted one
	many   bool              // there are more domains than the limit
	linear bool              // MariaDB, where a position is one transaction of each domain
}

func newHistory(st *topology.State) *history {
	return &history{heads: map[string]string{}, cut: map[string]bool{}, linear: st.Flavor == string(gtid.MariaDB)}
}

func domainOf(id string) string { domain, _, _ := strings.Cut(id, "-"); return domain }

// Before implements [binlog.History].
func (h *history) Before(set gtid.Set) {
	h.kept = set
	for domain, entries := range dialect.Domains(set.Heads()) {
		h.heads[domain] = entries[0]
	}
}

// Reverted implements [binlog.History].
func (h *history) Reverted(id gtid.Set) { h.cut[domainOf(id.String())] = true }

// Kept implements [binlog.History].
func (h *history) Kept(id gtid.Set) {
	if !h.linear {
		return
	}
	text := plainID.Replace(id.String())
	switch domain := domainOf(text); {
	case h.cut[domain]:
		h.mixed = text
	case h.heads[domain] == "" && len(h.heads) == domainLimit:
		h.many = true
	default:
		h.heads[domain] = text
		h.kept = h.kept.Union(id)
	}
}

// logState returns gtid_binlog_state for a position: the last transaction of each earlier primary,
// and then the position. Without them, the server would seem to lack these transactions.
func (h *history) logState(position gtid.Set) (entries []string) {
	earlier := dialect.Domains(h.kept.Ends())
	for domain, heads := range dialect.Domains(position) {
		origin := func(id string) string { return id[:strings.LastIndex(id, "-")] }
		for _, id := range earlier[domain] {
			id = plainID.Replace(id)
			if origin(id) != origin(heads[0]) && dialect.Sequence(id) < dialect.Sequence(heads[0]) {
				entries = append(entries, id)
			}
		}
		entries = append(entries, heads[0])
	}
	return entries
}

// plainID removes the parentheses with which a set shows a single transaction of MariaDB.
var plainID = strings.NewReplacer("(", "", ")", "")

// position returns the GTID position without the extra transactions.
func (h *history) position(r *dialect.Reading, extra gtid.Set) (gtid.Set, error) {
	if !h.linear {
		return r.State.Executed.Subtract(extra), nil
	}
	replicates := len(r.Channels) > 0
	if received := r.SlavePos.Intersect(extra); replicates && !received.Empty() {
		return gtid.Set{}, fmt.Errorf("transactions %s cannot be reverted, because the server received them through "+
			"replication (see gtid_slave_pos)", received)
	}
	if h.many && !replicates {
		return gtid.Set{}, fmt.Errorf("its binary logs have more than %d GTID domains", domainLimit)
	}
	if h.mixed != "" && !replicates {
		return gtid.Set{}, fmt.Errorf("transaction %s follows the errant transactions in the same GTID domain, so "+
			"resetting the GTID position would remove that transaction too", h.mixed)
	}
	// Transactions that are in no binary log were received before them. A replica continues after
	// the last one that it received.
	for domain, received := range dialect.Domains(r.SlavePos.Heads()) {
		if own := h.heads[domain]; own == "" || (replicates && dialect.Sequence(received[0]) >= dialect.Sequence(own)) {
			h.heads[domain] = received[0]
		}
	}
	position, err := gtid.ParseMariaDB(strings.Join(slices.Collect(maps.Values(h.heads)), ","))
	if err == nil && ((position.Empty() && !replicates) || !position.Intersect(extra.Ends()).Empty()) {
		err = errors.New("its binary logs do not show the GTID position that preceded the errant transactions")
	}
	return position, err
}
