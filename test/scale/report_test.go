package scale

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestInstancesAreSpreadEvenlyOverClusters(t *testing.T) {
	sizes, err := Options{Clusters: 3, Instances: 10}.sizes()
	if err != nil || !slices.Equal(sizes, []int{4, 3, 3}) {
		t.Errorf("10 instances in 3 clusters: %v, %v", sizes, err)
	}
	if _, err := (Options{Clusters: 3, Instances: 5}).sizes(); err == nil {
		t.Error("a cluster without a replica was accepted")
	}
}

func TestRunsAreHeldToWhatIsPromised(t *testing.T) {
	run := func(cores float64, deaths ...time.Duration) *Report {
		r := newReport("watch", Options{})
		r.add("rest", "CPU", cores, "cores")
		r.add("rest", "readings", 5000, "/s")
		r.addTimes("deaths", "a death", deaths)
		r.promise("CPU", 1)
		r.promise("a death", 2000)
		return r
	}
	lines, broken := CheckLimits([]*Report{run(0.8, time.Second), run(0.9, 100*time.Millisecond, 2*time.Second)})
	want := "CPU: 0.8000 / 0.9000 / 0.9000 cores in 2 runs (min, median, max), 1 cores at most are promised"
	if len(lines) != 2 || lines[0] != want || broken != nil {
		t.Errorf("kept: %q, broken: %q", lines, broken)
	}
	if _, broken := CheckLimits([]*Report{run(0.8, time.Second), run(1.1, 2001*time.Millisecond)}); len(broken) != 2 {
		t.Errorf("one run that breaks them is no matter: %q", broken)
	}
	if _, broken := CheckLimits([]*Report{run(0.8, time.Second), run(0.9)}); len(broken) != 1 ||
		!strings.Contains(broken[0], "measured in 1 of 2 runs") {
		t.Errorf("what was not measured is kept: %q", broken)
	}
}

func TestAReportSaysHowTimesAreSpread(t *testing.T) {
	r := newReport("rack", Options{Clusters: 2, Instances: 6, Sidecars: 5, Interval: time.Second})
	r.addTimes("rack", "routed", []time.Duration{30 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond})
	r.add("rest", "CPU", 0.5, "cores")
	for _, want := range []string{"n=3 min 10 ms, median 20 ms, p90 30 ms, max 30 ms", "0.5000 cores"} {
		if text := r.String(); !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}
