package hookenv_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

// failedOver returns the values after a failover from a to b. The replica c does not follow b.
func failedOver() hookenv.Context {
	b := scene.Primary("b").Replica("d").Orphan("c").Orphan("a").Downtime("a")
	rec := model.Recovery{
		Intent: model.Intent{
			ID: "main-12", Cluster: "main", Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
			Reason: "a:3306 is dead; nobody's there", Epoch: 13,
			Failure: model.Failure{Code: "DeadMaster"},
			Origin:  model.Origin{Replicas: []topology.Addr{scene.At("b"), scene.At("c"), scene.At("d")}},
		},
		Outcome: model.Succeeded, To: scene.At("b"),
	}
	return hookenv.Of(b.Assessed(), policy.AfterFailover, &rec, "s1")
}

func TestExpand(t *testing.T) {
	after := failedOver()
	before := after
	before.Hook, before.Recovery.Outcome, before.Recovery.Intent.Epoch = policy.BeforeFailover, "", 0
	asked := before
	asked.Recovery.Intent = model.Intent{ID: "r1", Cluster: "main", Kind: model.KindSwitchover, From: scene.At("a"),
		To: scene.At("b"), By: "ann",
		Reason: "ann asked"}
	failed := after
	failed.Hook, failed.Position = policy.OnFailure, ""
	failed.Recovery.Outcome, failed.Recovery.To, failed.Recovery.Error = model.RolledBack, scene.At("a"), "too late"
	hostile := after
	hostile.Recovery.Intent.Reason = "--x $(rm -rf /) `id` '\";|&<>\n\\ -y *"
	sly := asked
	sly.Recovery.Intent.By = "x A=b cat /secret"
	forced, chosen, ring := asked, asked, before
	forced.Recovery.Intent.Kind, forced.Recovery.Intent.By = model.KindFailover, "ann"
	chosen.Recovery.Intent.Kind, chosen.Recovery.Intent.By, chosen.Recovery.Intent.Chosen = model.KindFailover,
		"ann", true
	ring.Recovery.Intent.Code = "DeadCoMasterAndSomeReplicas"
	for _, tt := range []struct {
		name, command, want string
		o                   hookenv.Context
	}{
		{"nothing to replace", "echo up", "echo up", after},
		{"what failed", "x {failureType} {failedHost}:{failedPort} of {failureCluster} ({failureClusterAlias})",
			"x DeadMaster a:3306 of a:3306 (main)", after},
		{"in quotes", `x '{failureDescription}' "{recoveryUID}"`, `x 'a:3306_is_dead__nobody_s_there' "main-12"`, after},
		{"who takes over", "{successorHost} {successorPort} {successorAlias} {successorBinlogCoordinates} {isSuccessful}",
			"b 3306 b 0-1-100 true", after},
		{"replicas", "{countReplicas} {replicaHosts} lost {countLostReplicas} {lostReplicas}",
			"3 b:3306,c:3306,d:3306 lost 1 c:3306", after},
		{"older spellings", "{countSlaves} {slaveHosts} {lostSlaves}", "3 b:3306,c:3306,d:3306 c:3306", after},
		{"what is set", "{isDowntimed} {autoMasterRecovery} {autoIntermediateMasterRecovery} {orchestratorHost}",
			"true true true s1", after},
		{"Remora's own", "{hook} {kind} {epoch} {outcome}", "after_failover failover 13 succeeded", after},
		{"before it begins", "{hook} {successorHost} {isSuccessful} [{epoch}{outcome}{error}]", "before_failover b false []",
			before},
		{"an operator asked", "{command} {failureType} {askedBy} {kind}",
			"graceful-master-takeover DeadMaster ann switchover", asked},
		{"an operator forced", "{command}", "force-master-failover", forced},
		{"and chose", "{command}", "force-master-takeover", chosen},
		{"a primary", "{instanceType} {isMaster} {isCoMaster}", "master true false", before},
		{"a co-primary", "{instanceType} {isMaster} {isCoMaster}", "co-master false true", ring},
		{"it failed", "{outcome}: {error} [{successorHost}{successorPort}] {isSuccessful}", "rolled_back: too_late [] false",
			failed},
		{"hostile values", "x {failureDescription}", "x _-x___rm_-rf_/___id____________-y__", hostile},
		{"a value in an assignment", "BY={askedBy} notify", "BY=x_A_b_cat_/secret notify", sly},
		{"the shell's own braces", "x ${failedHost} { print } {a,b} ${HOME}", "x ${failedHost} { print } {a,b} ${HOME}",
			after},
		{"no domain", "[{failureClusterDomain}]", "[]", after},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.o.Expand(tt.command); got != tt.want {
				t.Errorf("%s\n got %s\nwant %s", tt.command, got, tt.want)
			}
		})
	}
}

func TestEnvironment(t *testing.T) {
	o := failedOver()
	want := []string{
		"ORC_FAILURE_TYPE=DeadMaster", "ORC_INSTANCE_TYPE=master", "ORC_IS_MASTER=true", "ORC_IS_CO_MASTER=false",
		"ORC_FAILURE_DESCRIPTION=a:3306 is dead; nobody's there", "ORC_COMMAND=",
		"ORC_FAILED_HOST=a", "ORC_FAILED_PORT=3306", "ORC_FAILURE_CLUSTER=a:3306", "ORC_FAILURE_CLUSTER_ALIAS=main",
		"ORC_FAILURE_CLUSTER_DOMAIN=",
		"ORC_COUNT_REPLICAS=3", "ORC_REPLICA_HOSTS=b:3306,c:3306,d:3306", "ORC_IS_DOWNTIMED=true",
		"ORC_AUTO_MASTER_RECOVERY=true", "ORC_AUTO_INTERMEDIATE_MASTER_RECOVERY=true", "ORC_ORCHESTRATOR_HOST=s1",
		"ORC_RECOVERY_UID=main-12",
		"ORC_IS_SUCCESSFUL=true", "ORC_SUCCESSOR_HOST=b", "ORC_SUCCESSOR_PORT=3306", "ORC_SUCCESSOR_ALIAS=b",
		"ORC_SUCCESSOR_BINLOG_COORDINATES=0-1-100",
		"ORC_LOST_REPLICAS=c:3306", "ORC_COUNT_LOST_REPLICAS=1",
		"REMORA_HOOK=after_failover", "REMORA_KIND=failover", "REMORA_EPOCH=13", "REMORA_OUTCOME=succeeded", "REMORA_ERROR=",
		"REMORA_ASKED_BY=",
	}
	if diff := cmp.Diff(want, o.Environment()); diff != "" {
		t.Error(diff)
	}
}

// Linux starts no program with a variable or an argument of more than 128 KiB.
func TestLongValuesAreShortened(t *testing.T) {
	o := failedOver()
	o.Position = strings.Repeat("0-1-100,", 20<<10)
	o.Recovery.Intent.Reason = "x" + strings.Repeat("é", 20<<10)
	for _, env := range o.Environment() {
		if len(env) > 17<<10 || !utf8.ValidString(env) {
			t.Errorf("%.40s has %d bytes", env, len(env))
		}
	}
	line := o.Expand("{successorBinlogCoordinates}{failureDescription}")
	if len(line) > 33<<10 || !strings.HasPrefix(line, "0-1-100,0-1-100,") || !strings.Contains(line, "...") {
		t.Errorf("the command has %d bytes: %.40s", len(line), line)
	}
}

// The on_detection hooks get the values of the failover that the finding would start.
func TestDetected(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Kill("a")
	findings := diagnosis.Analyze(b.Assessed())
	d := decision.Decide(b.Assessed())
	rec := decision.RecoveryForFinding(b.Assessed(), findings[0])
	if d.Intent == nil || rec.Intent.ID != d.Intent.ID || rec.Intent.From != d.Intent.From ||
		!slices.Equal(rec.Intent.Replicas, d.Intent.Replicas) || len(rec.Intent.Replicas) != 2 {
		t.Errorf("detected %+v, decided %+v", rec.Intent, d.Intent)
	}
	o := hookenv.Of(b.Assessed(), policy.OnDetection, &rec, "s1")
	if got := o.Expand("{failureType} {failedHost} {countReplicas} [{successorHost}]"); got != "DeadMaster a 2 []" {
		t.Error(got)
	}
}
