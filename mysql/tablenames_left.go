package mysql

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

var tableSeed = maphash.MakeSeed()

func (t listedTable) hash() uint64 { return maphash.String(tableSeed, t.key()) }

// findLeft returns the tables of the former primary that a replica has, and that the primary lacks.
// Other tables of a replica may be its own.
//
// A replicated DROP explains nothing if the table is older than the listing of the primary, and the
// replica has executed all that the primary had logged a second after it.
func (x nameComparison) findLeft(ctx context.Context, replica topology.Addr, has tableSet) ([]string, error) {
	suspects := x.leftOf(has)
	if len(suspects) == 0 || !async.Sleep(ctx, time.Second) {
		return nil, nil
	}
	var executed gtid.Set
	err := x.onPrimary(ctx, func(ctx context.Context, a *actor) (err error) {
		executed, err = a.executed(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if has, err = x.listAfter(ctx, replica, executed); has == nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, listingTime)
	defer cancel()
	var left []listedTable
	err = x.servers.as(ctx, opExamine, replica, func(ctx context.Context, a *actor) error {
		now, err := a.unixTime(ctx)
		if err == nil {
			left, err = a.createdBefore(ctx, x.leftOf(has), now-int(time.Since(x.listedAt).Seconds())-1, "")
		}
		return err
	})
	return xslices.Map(left, listedTable.String), err
}

// leftOf returns the first suspects among the tables of a replica.
func (x nameComparison) leftOf(has tableSet) (suspects []listedTable) {
	if len(x.Former) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(has)) {
		t := has[name]
		_, isFormer := slices.BinarySearch(x.Former, t.hash())
		if isFormer && x.ofPrimary.lacks(t) && !x.Optional.Match(t.String()) {
			suspects = append(suspects, t)
		}
	}
	return suspects[:min(len(suspects), model.MaxMissingTables)]
}
