package config

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
)

// Each key comes from the cluster, from the top of the file, from the stored cluster or from the
// fleet. A second apply changes nothing.
func TestWhatAnOmittedKeyMeans(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	entry := func(key, value string) string {
		if value == "" {
			return ""
		}
		return key + ": " + value + ", "
	}
	for range 500 {
		fleet := policy.Defaults{Mode: Mode(pick("manage", "observe")), Policy: policy.Default()}
		fleet.Policy.Durability, fleet.Policy.AntiFlap = policy.Durability(pick("async", "semi_sync")), policy.Duration(time.Hour)
		fleet.Policy.Servers = []policy.ServerRule{{Match: "db9", Ignore: true}}
		own, common, mode := pick("", "", "async", "semi_sync"), pick("", "", "async", "semi_sync"), pick("", "manage", "observe")
		node, stored := pick("", "{user: remora}"), map[string]Cluster{}
		text := fmt.Sprintf("{%s%spolicy: {%s}, clusters: {main: {seeds: [db1], policy: {%s}}}}", entry("mysql", node),
			entry("mode", mode), entry("durability", common), entry("durability", own))
		want := Cluster{Mode: Manage, Policy: policy.Default()}
		if node == "" {
			want = fleet.NewCluster()
		}
		if r.IntN(2) == 0 {
			want = Cluster{Mode: Mode(pick("manage", "observe")), Policy: policy.Default()}
			want.Policy.Durability, want.Policy.WaitCount = policy.Durability(pick("async", "semi_sync")), 1+r.IntN(2)
			stored["main"] = want
		}
		want.Mode = cmp.Or(Mode(mode), want.Mode)
		want.Policy.Durability = policy.Durability(cmp.Or(own, common, string(want.Policy.Durability)))

		file, err := NewContent("f", []byte(text)).clusterFile()
		if err != nil {
			t.Fatal(err)
		}
		got := file.For(stored, &fleet)
		want.Seeds = got["main"].Seeds
		if wrong := policy.Compare(map[string]Cluster{"main": want}, got); len(wrong) > 0 || got["main"].Mode != want.Mode {
			t.Fatalf("%s for %d stored clusters: mode %s, %+v", text, len(stored), got["main"].Mode, wrong)
		}
		if again := policy.Compare(got, file.For(got, &fleet)); len(again) > 0 {
			t.Fatalf("%s: the second apply changes %+v", text, again)
		}
	}
}

func TestANodeThatHasJoinedTakesTheModeOfItsFleet(t *testing.T) {
	for _, x := range []struct {
		text        string
		fleet, want Mode
	}{
		{"{join: [a:1]}", Observe, Observe}, {"{join: [a:1]}", Manage, Manage}, {"{join: [a:1], mode: manage}", Observe, Manage},
		{"{clusters: {main: {seeds: [db1]}}}", Observe, Manage},
	} {
		file, err := NewContent("f", []byte(x.text)).clusterFile()
		if err != nil {
			t.Fatal(err)
		}
		got := file.Defaults(map[string]Cluster{"main": {Mode: x.fleet}})
		if got.Mode != x.want || got.Policy.Durability != policy.SemiSync {
			t.Errorf("%+v gives %s and %s", x, got.Mode, got.Policy.Durability)
		}
	}
}
