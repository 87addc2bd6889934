package workload

import (
	"reflect"
	"strings"
	"testing"
)

var servers = []Server{{true, 101100}, {true, 110800}, {false, 80400}, {false, 90700}}

func TestASeedDeterminesItsCase(t *testing.T) {
	for seed := range uint64(20) {
		if !reflect.DeepEqual(Generate(seed, servers[0]), Generate(seed, servers[0])) {
			t.Errorf("seed %d gives two cases", seed)
		}
	}
}

func TestTwoThousandSeedsUseEverythingAndMostMustBeReverted(t *testing.T) {
	const seeds = 2000
	for _, server := range servers {
		used, refusable := map[string]bool{}, 0
		var setups strings.Builder
		for seed := range uint64(seeds) {
			c := Generate(1+seed, server)
			setups.WriteString(strings.Join(c.Setup, "\n"))
			for _, tx := range c.Transactions {
				used[tx.Subject] = true
			}
			refusable += min(1, len(c.Refusals()))
		}
		for _, file := range []string{"features/reverted.sql", "features/refused.sql"} {
			for _, s := range readSubjects(file, server) {
				if name := append(s.work, s.refusable...)[0].Subject; !used[name] {
					t.Errorf("%v: no seed uses %s", server, name)
				}
			}
		}
		for _, k := range server.kinds() {
			if !strings.Contains(setups.String(), " "+k.definition+",") {
				t.Errorf("%v: no seed uses %s", server, k.definition)
			}
		}
		if refusable == 0 || refusable > seeds/4 {
			t.Errorf("%v: %d of %d cases may be refused", server, refusable, seeds)
		}
	}
}

func TestApplicationsMayBeRefusedOnlyForCascadesDDLAndEngines(t *testing.T) {
	for _, style := range Applications {
		for _, tx := range readSubjects("styles/"+style+".sql", servers[0])[0].refusable {
			if tx.Refusal != "cascade" && tx.Refusal != "ddl" && tx.Refusal != "engine" {
				t.Errorf("%s may be refused for %s", style, tx.Refusal)
			}
		}
	}
}

func TestAStreamNeedsNoRefusalAndNoSettings(t *testing.T) {
	stream := NewStream(1, servers[0])
	for range 1000 {
		if tx := stream.Next(); tx.Refusal != "" || len(tx.Settings) > 0 {
			t.Fatalf("the stream has %+v", tx)
		}
	}
}
