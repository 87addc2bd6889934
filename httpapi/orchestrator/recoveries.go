package orchestrator

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// Recovery describes a failover or a switchover. Its Id is the epoch at which it blocked writes.
//
//nolint:revive // clients depend on the names
type Recovery struct {
	Id                                                  uint64
	UID, Type, RecoveryType                             string
	AnalysisEntry                                       Analysis
	SuccessorKey                                        Key
	IsActive, IsSuccessful, Acknowledged                bool
	LostReplicas                                        []Key
	AllErrors                                           []string
	RecoveryStartTimestamp, RecoveryEndTimestamp        string
	AcknowledgedAt, AcknowledgedBy, AcknowledgedComment string
}

func recoveryOf(r *model.Recovery) Recovery {
	in, replicas := &r.Intent, append([]Key{}, xslices.Map(r.Intent.Replicas, keyOf)...)
	x := Recovery{Id: in.Epoch, UID: in.ID, Type: "MasterRecovery", RecoveryType: "MasterRecoveryGTID",
		AnalysisEntry: Analysis{AnalyzedInstanceKey: keyOf(in.From), IsMaster: true, Description: in.Reason,
			Analysis: cmp.Or(string(in.Code), "DeadMaster"), Replicas: replicas, SlaveHosts: replicas,
			CountReplicas: len(replicas), ClusterDetails: ClusterInfo{ClusterName: string(in.From), ClusterAlias: in.Cluster}},
		IsActive: r.Outcome == model.InProgress, IsSuccessful: r.Outcome == model.Succeeded,
		LostReplicas: append([]Key{}, xslices.Map(r.MissingReplicas, keyOf)...),
		AllErrors:    slices.DeleteFunc([]string{r.Error}, isEmpty), RecoveryStartTimestamp: timestamp(in.At),
		RecoveryEndTimestamp: timestamp(r.EndedAt)}
	if x.IsSuccessful {
		x.SuccessorKey = keyOf(r.To)
	}
	if a := r.Acknowledged; a != nil {
		x.Acknowledged, x.AcknowledgedAt, x.AcknowledgedBy, x.AcknowledgedComment = true, timestamp(a.At), a.By, a.Comment
	}
	return x
}

// takeover changes the primary. The arguments name the cluster, and then perhaps the new primary.
func (c *call) takeover() (any, error) {
	r := model.Request{Kind: model.KindSwitchover}
	if strings.HasPrefix(c.name, "force-") {
		r.Kind, r.Force = model.KindFailover, true
	}
	hint := len(c.args)
	if hint > 2 || c.name == "force-master-takeover" {
		hint = max(1, hint-2)
		var err error
		r.To, err = c.addr(hint)
		if err != nil {
			return nil, err
		}
	}
	cl, err := c.hinted(hint)
	if err != nil {
		return nil, err
	}
	rec, err := c.changePrimary(cl, r)
	if err != nil {
		return nil, err
	}
	return ok(recoveryOf(rec), "%s: the new primary is %s", c.name, rec.To), nil
}

// recover starts the failover of a dead primary. Like `remora failover`, it overrides a pause and
// the anti-flap period. It does not override a refusal that protects data.
func (c *call) recover() (any, error) {
	cl, i, err := c.subject()
	if err != nil {
		return nil, err
	}
	last := cl.Last
	wasReplaced := last != nil && last.Intent.From == i.addr && last.Outcome.HasPromoted()
	if wasReplaced && i.addr != cl.PrimaryAddr && !i.IsLastCheckValid {
		return ok(keyOf(last.To), "%s has already been replaced", i.addr), nil
	}
	if in := cl.Intent; in != nil && in.From == i.addr && in.Kind == model.KindFailover {
		return successor(c.await(in.ID))
	}
	if i.addr != cl.PrimaryAddr || !cl.IsDead(i.addr) {
		return nil, fmt.Errorf("nothing to recover: %s is not the primary, or Remora does not consider it dead", i.addr)
	}
	r := model.Request{Kind: model.KindFailover}
	if len(c.args) > 2 {
		r.To, err = c.addr(2)
		if err != nil {
			return nil, err
		}
	}
	return successor(c.changePrimary(cl, r))
}

func successor(rec *model.Recovery, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return ok(keyOf(rec.To), "Recovery executed on %s", rec.Intent.From), nil
}

// repeatedWithin is for how long after its end the same request gets the result of a recovery. The
// client repeats a request whose connection breaks, and sends no ID.
const repeatedWithin = 5 * time.Second

// changePrimary starts a recovery and waits for its end.
func (c *call) changePrimary(cl *cluster, r model.Request) (*model.Recovery, error) {
	prefix := fmt.Sprintf("%s/%s/", c.name, r.To)
	if in := cl.Intent; in != nil && strings.HasPrefix(in.Request, prefix) {
		return c.await(in.ID)
	}
	if last := cl.Last; last != nil && strings.HasPrefix(last.Intent.Request, prefix) &&
		last.Outcome.HasPromoted() && cl.Snapshot.TakenAt.Sub(last.EndedAt) < repeatedWithin {
		return last, nil
	}
	r.ID, r.By = prefix+rand.Text(), by
	var reply api.RecoveryReply
	if err := c.withLeader(func() (err error) {
		reply, err = c.client.Recover(c.ctx, cl.name, api.RecoveryRequest{Request: r})
		return err
	}); err != nil {
		return nil, err
	}
	return c.await(reply.Recovery)
}

// await returns a recovery when it has succeeded.
func (c *call) await(id string) (*model.Recovery, error) {
	const patience = 5 * time.Minute
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	for {
		switch rec, err := c.client.Recovery(ctx, id); {
		case err != nil && !errors.Is(err, api.ErrNoLeader) && ctx.Err() == nil:
			return nil, err
		case rec.Outcome.HasPromoted():
			return &rec, nil
		case err == nil && rec.Outcome != model.InProgress:
			return nil, fmt.Errorf("%s %s was %s: %s", rec.Intent.Kind, id, rec.Outcome, rec.Error)
		}
		if !async.Sleep(ctx, poll/4) {
			return nil, fmt.Errorf("the result of recovery %s is not known yet; run `remora recovery show %[1]s`", id)
		}
	}
}

// selected returns the recoveries that the arguments select, the newest first: all, id/N, uid/U,
// cluster/NAME, alias/A or instance/H/P. It also returns the remaining arguments.
func (c *call) selected() (_ []model.Recovery, rest []string, err error) {
	matches := func(*model.Intent) bool { return true }
	used := 2
	switch kind, value := c.arg(0), c.arg(1); kind {
	case "id", "uid":
		matches = func(in *model.Intent) bool { return in.ID == value || strconv.FormatUint(in.Epoch, 10) == value }
	case "instance":
		var a topology.Addr
		a, err = c.addr(1)
		matches, used = func(in *model.Intent) bool { return in.From == a }, 3
	case "cluster", "alias":
		var cl *cluster
		cl, err = (&call{Handler: c.Handler, ctx: c.ctx, client: c.client, args: []string{value}}).hinted(1)
		matches = func(in *model.Intent) bool { return in.Cluster == cl.name }
	default:
		used = 0
	}
	if err != nil {
		return nil, nil, err
	}
	all, err := c.client.Recoveries(c.ctx)
	return slices.DeleteFunc(all, func(r model.Recovery) bool {
		return r.Intent.Epoch == 0 || r.Outcome == model.Aborted || !matches(&r.Intent)
	}), c.args[min(used, len(c.args)):], err
}

func (c *call) recoveries() (any, error) {
	const pageSize = 20
	onlyActive := c.name == "active-cluster-recovery"
	if onlyActive {
		c.args = []string{"cluster", c.arg(0)}
	}
	all, rest, err := c.selected()
	list := []Recovery{}
	for i := range all {
		if x := recoveryOf(&all[i]); (x.IsActive || !onlyActive) &&
			(!x.Acknowledged || c.query.Get("unacknowledged") != "true") {
			list = append(list, x)
		}
	}
	page, _ := strconv.ParseUint(strings.Join(rest, ""), 10, 16) // a word counts as 0
	list = list[min(len(list), int(page)*pageSize):]
	return list[:min(len(list), pageSize)], err
}

func (c *call) acknowledge() (any, error) {
	comment := strings.TrimSpace(c.query.Get("comment"))
	if comment == "" {
		return nil, errors.New("an acknowledgement requires a comment")
	}
	if c.name == "ack-all-recoveries" {
		c.args = nil
	} else if len(c.args) < 2 {
		c.args = []string{"id", c.arg(0)}
	}
	list, rest, err := c.selected()
	if err == nil && len(rest) > 0 {
		err = errors.New("expected an ID, uid/UID, cluster/NAME or instance/HOST/PORT")
	}
	for _, r := range list {
		if err == nil && r.Acknowledged == nil && r.Outcome != model.InProgress {
			err = api.Acknowledge.Send(c.ctx, c.client, api.AcknowledgeRequest{Recovery: r.Intent.ID, By: by, Comment: comment},
				r.Intent.Cluster)
		}
	}
	return ok(cmp.Or(c.arg(1), comment), "Acknowledged"), err
}

// isPaused reports whether all clusters are paused together.
func (c *call) isPaused() (bool, error) {
	status, err := api.GetStatus.Send(c.ctx, c.client)
	return slices.ContainsFunc(status.Clusters, func(s api.ClusterStatus) bool {
		return s.Paused != nil && (s.Paused.Fleet || s.Paused.Other != nil)
	}), err
}

func recoveriesAre(isPaused bool) envelope {
	state := "enabled"
	if isPaused {
		state = "disabled"
	}
	return ok(state, "Global recoveries %s", state)
}

func (c *call) checkRecoveries() (any, error) {
	isPaused, err := c.isPaused()
	return recoveriesAre(isPaused), err
}

func (c *call) switchRecoveries() (any, error) {
	if c.name == "disable-global-recoveries" {
		_, err := c.client.Pause(c.ctx, "", api.PauseRequest{Reason: c.name, By: by})
		return recoveriesAre(true), err
	}
	isPaused, err := c.isPaused()
	if isPaused {
		err = c.client.Resume(c.ctx, "", api.ResumeRequest{By: by})
	}
	return recoveriesAre(false), err
}
