package proxysql

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/internal/xslices"
)

// maxKeptGroups limits the number of listed groups of sessions.
const maxKeptGroups = 100

// PinnedSessions lists the sessions that keep their connection to a server, by account, client and
// cause. They cannot move to another server. Those with a short advisory lock are left out. A
// user whose statements were not stateless also has an entry without sessions.
func (a *Admin) PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error) {
	locks, err := a.AdvisoryLocks(ctx)
	if err != nil {
		return nil, err
	}
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	return a.pinnedSessions(ctx, locks.Long)
}

func (a *Admin) pinnedSessions(ctx context.Context, longLocks []int) ([]diagnostics.PinnedSessions, error) {
	connections, hidden, err := a.readConnections(ctx, anyHostgroup)
	if err != nil {
		return nil, err
	}
	whyInsertsStay, err := a.whyInsertsStay(ctx)
	if err != nil {
		return nil, err
	}
	var list []diagnostics.PinnedSessions
	for _, c := range connections {
		why, mayGain := c.whyKept()
		if why == "" || (c.hasLock() && !slices.Contains(longLocks, c.session)) {
			continue
		}
		isDeclared := slices.Contains(a.rules().StatelessUsers, c.User)
		if isDeclared && c.flags == 0 && whyInsertsStay != "" {
			why += "; its declaration has no effect on that, because " + whyInsertsStay
		}
		list = append(list, diagnostics.PinnedSessions{User: c.User, Client: c.client, Hostgroup: c.hostgroup, Server: c.server,
			Reason: why, Count: 1, HasLock: c.hasLock(), MayBeReleased: c.flags == 0 && whyInsertsStay == "",
			MayGain: mayGain && !isDeclared})
	}
	list = diagnostics.MergeSessions(list)
	hasLock := func(s diagnostics.PinnedSessions) bool { return s.HasLock }
	list = append(xslices.Filter(list, hasLock), slices.DeleteFunc(list, hasLock)...)
	list = list[:min(len(list), maxKeptGroups)]
	for n, s := range list {
		list[n].State = a.stateUse[s.User]
	}
	for _, group := range slices.Sorted(maps.Keys(hidden)) {
		list = append(list, diagnostics.PinnedSessions{Hostgroup: group, Count: hidden[group], IsHidden: true,
			Reason: "ProxySQL shows only the connection of a session's last statement"})
	}
	for _, user := range slices.Sorted(maps.Keys(a.stateUse)) { // it may have such sessions on another proxy
		if use := a.stateUse[user]; use.IsSeen {
			list = append(list, diagnostics.PinnedSessions{User: user, State: use})
		}
	}
	return list, nil
}

// whyKept returns why a session cannot change servers; empty if it can after its statement or its
// transaction. mayGain says that the declaration of a stateless user could remove that reason.
func (c connection) whyKept() (why string, mayGain bool) {
	var words []string
	for _, k := range connectionFlags {
		if c.flags&k.flag != 0 {
			words = append(words, k.why)
		}
	}
	switch {
	case len(words) > 0:
		return strings.Join(words, ", "), c.flags == userVariable
	case c.isNeverShared:
		return "", false
	case c.hasInsertID:
		return "recent INSERT with a new ID", true
	case c.isIdle && !c.isExtended:
		return "recent INSERT with a new ID, or open transaction", true
	}
	return "", false
}
