package leader

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/test/fake"
)

const newServer topology.Addr = "n:3306"

// changingServer is a new server that changes after its addition has begun.
type changingServer struct {
	Provisioner
	stage  *stage
	data   []string
	change func(*doctor.Server)
}

func (c changingServer) Inventory(_ context.Context, a topology.Addr, _ *mysql.Login) doctor.Server {
	s := doctor.Server{Addr: a, State: c.stage.probe(a).State, Inventory: doctor.Inventory{SeesAll: true,
		Databases: c.data, Heartbeats: map[string][]doctor.Heartbeat{"main": {{Sequence: 1, Written: "1"}}}}}
	s.State.ReportedAs = a
	if a == newServer && len(c.stage.raft.State().Clusters["main"].Operations) > 0 {
		c.change(&s)
	}
	return s
}

func TestANewServerIsCheckedAgainBeforeItIsChanged(t *testing.T) {
	shop := []string{"shop"}
	attach := func(s *doctor.Server) { s.State.Sources = []topology.Source{{Addr: "other:3306"}} }
	restore := func(s *doctor.Server) { s.Inventory.Databases, s.Inventory.Heartbeats["main"][0].Written = shop, "2" }
	for name, tt := range map[string]struct {
		data   []string
		change func(*doctor.Server)
		want   string
	}{
		"a backup gets a source":        {shop, attach, "is a replica of other:3306"},
		"a backup is replaced":          {shop, restore, "heartbeats differ"},
		"an empty server gets a source": {nil, attach, "is a replica of other:3306"},
		"an empty server gets data":     {nil, restore, "has data (shop)"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, policy.Hooks{})
			c := s.cfg.Clusters["main"]
			c.Policy.Rejoin, c.Policy.Clone.Command = policy.RejoinClone, "copy {server}"
			s.cfg.Clusters["main"], s.cfg.Discovery.Allow, s.cfg.MySQL.ReplicationUser = c, []string{"*"}, "repl"
			s.ports.Provisioner = changingServer{stage: s, data: tt.data, change: tt.change}
			d, _ := s.lead(1)
			fake.AdvanceTime(5 * time.Second)
			order := model.Order{Kind: model.AddServer, Server: newServer}
			if _, err := d.BeginOperation(t.Context(), api.OperationRequest{ID: "r", Order: order}); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			fake.AdvanceTime(20 * time.Second)
			if op := d.Operations()[0]; op.State != model.OperationFailed || !strings.Contains(op.Message, tt.want) {
				t.Errorf("%s: the addition is %s: %s", name, op.State, op.Message)
			}
			if slices.Contains(s.raft.State().Clusters["main"].Servers, newServer) {
				t.Errorf("%s: the server stays in the cluster", name)
			}
			s.want(name, s.done())
		})
	}
}

func TestAnOperationStartsWithinAYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _ := newStage(t, policy.Hooks{}).lead(1)
		order := model.Order{Kind: model.ScheduledSwitchover, StartAt: time.Now().AddDate(2, 0, 0)}
		_, err := d.BeginOperation(t.Context(), api.OperationRequest{ID: "r", Order: order})
		if !errors.Is(err, api.ErrBadInput) {
			t.Errorf("got %v, want %v", err, api.ErrBadInput)
		}
	})
}
