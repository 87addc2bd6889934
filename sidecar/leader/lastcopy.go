package leader

import (
	"context"
	"errors"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
)

// TableComparer compares the tables of servers. [mysql.Servers] describes the methods.
type TableComparer interface {
	FindMissingTables(ctx context.Context, q *model.TableQuestion) model.TableNames
	CompareTables(ctx context.Context, addr, primary topology.Addr) model.OwnTables
}

// compareTime limits the comparison of the tables of two servers.
const compareTime = 9 * time.Second

// compareTables compares a member with the primary; nil if there are no such two servers. It can
// take seconds, so the caller must not have the turn of the control loop.
func (o *operations) compareTables(ctx context.Context, a topology.Addr) *model.OwnTables {
	c := o.assessed()
	s := c.Server(c.Resolve(a))
	if s == nil || c.PrimaryAddr == "" || o.adapters.Tables == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	return new(o.adapters.Tables.CompareTables(ctx, s.Addr, c.PrimaryAddr))
}

func withTables(c *assess.Cluster, tables *model.OwnTables) *assess.Cluster {
	return c.With(func(x *model.Input) { x.OwnTables = tables })
}

// checkLastCopy lets the guard check the clone of a rejoin with new readings and with the tables.
// The error is final if these need a person.
func (o *operations) checkLastCopy(ctx context.Context, op *model.Operation, clone model.Step) error {
	if op.Kind != model.RejoinServer || op.AllowDataLoss {
		return nil
	}
	tables := o.compareTables(ctx, clone.Target)
	c, _ := o.readAll(ctx, nil)
	switch no := operation.RefuseClone(withTables(c, tables), op, clone); {
	case no == nil:
		return nil
	case tables != nil && len(tables.Names) > 0 && op.IsAutomatic:
		return &model.FinalError{Err: errors.New(no.Message), Solution: "back up these tables, and run `remora server " +
			"rejoin " + o.cluster + " " + string(clone.Target) + " --clone --allow-data-loss`"}
	default:
		return errors.New(no.String())
	}
}
