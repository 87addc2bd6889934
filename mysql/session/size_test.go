package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestTheSizeOfAStateIsLimited(t *testing.T) {
	filter := strings.Repeat("<", dialect.FiltersLimit) // six bytes each in JSON
	for channels, isValid := range map[int]bool{1: true, 2: false} {
		r, results := &dialect.Reading{State: &topology.State{}}, sqltext.Result{}
		for n := range channels {
			r.State.Sources = append(r.State.Sources, topology.Source{Channel: fmt.Sprint(n), Filters: filter})
			results = append(results, sqltext.Row{"Replicate_Wild_Do_Table": filter})
		}
		if err := new(Session).measure(r, map[string]sqltext.Result{"status": results}); (err == nil) != isValid {
			t.Errorf("%d channels: %v", channels, err)
		}
	}
}

func TestManyLargeStatesOfOneClusterAreLimitedTogether(t *testing.T) {
	var b Budget
	now, taken := time.Now(), 0
	for range 2 { // a second reading replaces the first
		for port := range 80 {
			if b.Take(topology.Addr(fmt.Sprint("x:", port)), stateLimit, now) {
				taken++
			}
		}
	}
	if taken != 8 || !b.Take("usual:1", usualSize, now) || !b.Take("late:1", stateLimit, now.Add(2*sizeKept)) {
		t.Errorf("%d states were accepted", taken)
	}
}
