// Package guard compares the effects of a step with the assessment. Every step of a recovery, a
// repair, a move or a command passes [Check], and the leader executes no other.
//
// A step may destroy only what exists elsewhere, or what the server rolls back. It may change a
// setting of a person only if writes depend on that, or if an operator asks for it. The guard never
// refuses a fence, except on a member of a group, where it refuses every step.
//
// # Effects
//
// Each step declares its effects in the table of failover/model/step_kinds.go: what it destroys,
// and which settings of a person it changes. guard.Check has one rule for each kind of effect. It
// refuses the step, or returns it with its effects in words and with limits for the adapter. The
// executor runs no step that the guard has not checked, and a dry run prints the same effects.
//
// An operator can accept a named loss. Also:
//
//   - If a step changes a person's setting, the record of the server keeps the old value
//     (Record.Undo), a finding reports it, and a repair restores it.
//   - While clients can write, a step ends a session only if the server shows that it blocks this
//     step.
//   - Only guard.MakeWritable builds the step that makes a primary writable. A table in
//     failover/guard/writable.go says which conditions apply to a promotion, a reopening, a repair,
//     a command and a site switch.
//
// The guard sees all channels as the server reports them, including that from an upstream. A test
// in mysql follows the calls of each step, and fails if one can reach a statement that deletes a
// log or data without declaring it. A check belongs to its step: a takeover asks the guard again
// before it removes the channel, a rejoin is planned again after it has saved transactions, and a
// clone is checked again after the leader has compared the tables.
package guard

import (
	"cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
)

// Consent is what a step may do beyond the rules. The zero value is for a repair.
type Consent struct {
	// MayStartReceiver is true if commits need the server as an acknowledger. Its receiver is enough
	// for that.
	MayStartReceiver bool
	// IsPromotionOrCommand is true if the server becomes the primary, or an operator's command names
	// it. It also skips the check that errant transactions are saved before a binary log is deleted.
	IsPromotionOrCommand bool
	// AcceptsLoss is true if an operator has accepted the loss of what only this server has.
	AcceptsLoss bool
	// ComparesTablesLater is true for the plan of a clone. Its operation compares the tables, and asks
	// the guard again.
	ComparesTablesLater bool
}

// check is the examination of one step.
type check struct {
	*assess.Cluster
	Consent
	step   model.Step
	server *assess.Server
}

// rules judge the effects. A rule returns what the step does in the present state, or nothing if
// the effect does not occur. It may also limit the step, or refuse it.
var rules = map[model.EffectKind]func(*check) (message *reason.Reason, no *model.Refusal){
	model.DeletesRelayLog:    (*check).relayLog,
	model.DeletesUpstreamLog: (*check).upstreamLog,
	model.DeletesBinaryLog:   (*check).binaryLog,
	model.DeletesData:        (*check).data,
	model.RevertsRows:        (*check).rows,
	model.EndsSessions:       (*check).sessions,
	model.Reconnects:         (*check).connection,
	model.StartsReceiver:     (*check).receiver,
	model.StartsApplier:      (*check).applier,
	model.RestartsApplier:    (*check).applierRestart,
	model.RelaxesSyncing:     (*check).syncing,
	model.RemovesDelay:       (*check).delay,
	model.SetsChannel:        (*check).channel,
	model.ChangesSemiSync:    (*check).semiSync,
	model.EnablesWrites:      (*check).writes,
	model.FencesProxies:      (*check).proxies,
}

// Check returns the step with its effects and its limits, and the reason why it must not run now.
func Check(c *assess.Cluster, step model.Step, consent Consent) (model.Step, *model.Refusal) {
	k := &check{Cluster: c, Consent: consent, step: step, server: c.Server(step.Target)}
	k.step.Effects, k.step.Limits = nil, model.Limits{RoundTrip: k.server.RoundTrip()}
	record := c.Record(step.Target)
	k.step.Limits.Restart = record.KnownRestart()
	if k.server.IsRelaxed() && !k.server.HasRestartedWhileRelaxed() {
		k.step.Limits.KeptRelaxedIn = k.server.BootID()
	}
	if step.Kind == model.Repoint {
		k.step.TLS = c.TLSFor(k.server)
	}
	var refusal *model.Refusal
	if step.Kind.Info().Executor == model.ByServers {
		refusal = k.server.RefuseGroupMember()
	}
	if attaches := step.Kind == model.Repoint || step.Kind == model.StartReplica; attaches && k.server.HasOpenRevert() {
		refusal = model.RefuseServer(step.Target, model.RuleClone, "%s", k.server.Integrity.Message)
	}
	for _, kind := range step.Kind.Info().Effects {
		if !k.server.WasRead() { // only steps that wait or fence are planned for it
			break
		}
		message, no := rules[kind](k)
		refusal = cmp.Or(refusal, no)
		if message != nil {
			k.step.Effects = append(k.step.Effects, model.Effect{Kind: kind, Message: message.String()})
		}
	}
	k.step.Limits.IsChecked = refusal == nil
	return k.step, refusal
}

// CheckAll checks the steps of an operator's command, up to the first refusal.
func CheckAll(c *assess.Cluster, steps []model.Step, consent Consent) ([]model.Step, *model.Refusal) {
	checked := make([]model.Step, len(steps))
	for n, step := range steps {
		var no *model.Refusal
		checked[n], no = Check(c, step, consent)
		if no != nil {
			return nil, no
		}
	}
	return checked, nil
}
