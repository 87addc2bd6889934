package scale

import (
	"cmp"
	"fmt"
	"io"
	"time"
)

// Options specify how large the fleet is and how long it is watched. Zero values have defaults.
type Options struct {
	Clusters int           // 3,000; of a rack 100
	Servers  int           // 10,000; of a rack 3 a cluster
	Sidecars int           // 5
	Interval time.Duration // detection.interval, 1 s
	Timeout  time.Duration // detection.timeout, 500 ms
	For      time.Duration // how long the idle cost is measured, 30 s
	Kills    int           // deaths that are timed, one after the other, 20
	Idle     bool          // no cluster writes, so GTIDs do not change
	Policy   string        // YAML put under the top level's `policy:`
	StandIn  bool          // use the stand-in even if ProxySQL is installed
	Binary   string        // the remora program; built when empty
	Env      []string      // added to the sidecars'
	Out      io.Writer     // receives progress messages
}

func (o Options) withDefaults(clusters, instances int) Options {
	o.Clusters = cmp.Or(o.Clusters, clusters)
	o.Servers = cmp.Or(o.Servers, instances, 3*o.Clusters)
	o.Sidecars, o.Kills = cmp.Or(o.Sidecars, 5), cmp.Or(o.Kills, 20)
	o.Interval, o.For = cmp.Or(o.Interval, time.Second), cmp.Or(o.For, 30*time.Second)
	o.Timeout = cmp.Or(o.Timeout, 500*time.Millisecond)
	if o.Out == nil {
		o.Out = io.Discard
	}
	return o
}

// sizes spreads the servers over the clusters as evenly as can be.
func (o Options) sizes() ([]int, error) {
	if o.Servers < 2*o.Clusters {
		return nil, fmt.Errorf("%d servers are too few for %d clusters: each has a primary and a replica at least",
			o.Servers, o.Clusters)
	}
	sizes := make([]int, o.Clusters)
	for i := range sizes {
		sizes[i] = o.Servers / o.Clusters
		if i < o.Servers%o.Clusters {
			sizes[i]++
		}
	}
	return sizes, nil
}

func (o Options) say(format string, args ...any) {
	fmt.Fprintf(o.Out, "%s  "+format+"\n", append([]any{time.Now().Format("15:04:05")}, args...)...)
}
