package routing_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestADoubtedOrFailingReplicaReadsOnlyIfNoOtherServerCan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"b", "c", "d"}
		b := scene.Three().Replica("d").Serving(names...)
		mode := scene.OneOf(t, "readers.writer", policy.WriterNever, policy.WriterFallback, policy.WriterAlways)
		b.Case.Policy.Readers.Writer = mode
		var sound, bad []topology.Addr
		for _, name := range names {
			switch a := scene.At(name); scene.OneOf(t, name, "sound", "doubted", "failing", "dead") {
			case "sound":
				sound = append(sound, a)
			case "doubted":
				bad = append(bad, a)
				b.Ledger(a, func(r *model.Record) { r.Doubts = model.Doubts{{Kind: model.DoubtSkipCounter}} })
			case "failing":
				bad = append(bad, a)
				b.Case.Symptoms.FailedReaders = append(b.Case.Symptoms.FailedReaders,
					model.FailedReader{Server: a, Until: scene.Noon.Add(time.Second)})
			default:
				b.Kill(name)
			}
		}
		want := sound
		if mode == policy.WriterAlways || (mode == policy.WriterFallback && len(sound) == 0) {
			want = append([]topology.Addr{scene.At("a")}, sound...)
		}
		if len(want) == 0 {
			want = bad
		}
		var got []topology.Addr
		for _, r := range routing.ReadersOf(b.Assessed()) {
			if !r.Leaving {
				got = append(got, r.Addr)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v get reads, expected %v", got, want)
		}
	})
}
