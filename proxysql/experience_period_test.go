package proxysql

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// A server at its connection limit refuses some connections, is shunned for a while, and executes
// the statements of the other connections.
func TestTheReportOfASteadyFaultDoesNotAlternate(t *testing.T) {
	route, key := topology.Route{Writer: "a:3306"}, poolKey{tens.Writer, "a:3306"}
	for seed := range uint64(200) {
		random, now := rand.New(rand.NewPCG(seed, 0)), time.Now()
		var e experience
		var c counters
		read := func(errors, queries int) bool {
			now, c.connectErrors, c.queries = now.Add(experienceEvery), c.connectErrors+errors, c.queries+queries
			e.note(now, map[poolKey]counters{key: c})
			return len(e.failures(route, tens)) > 0
		}
		read(0, 1)
		for burst := range 20 {
			answers := []bool{read(1, 1)}
			for range random.IntN(16) {
				answers = append(answers, read(0, random.IntN(3)))
			}
			for _, isReported := range answers {
				if burst >= 2 && !isReported {
					t.Fatalf("seed %d: the failure is not reported in burst %d", seed, burst)
				}
			}
		}
		for range failureLasts / experienceEvery {
			read(0, 1)
		}
		if read(0, 1) {
			t.Fatalf("seed %d: the failure is still reported after its end", seed)
		}
	}
}
