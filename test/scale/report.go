package scale

import "time"

// Report contains the results of one run. The package bench formats it and checks its limits.
type Report struct {
	Clusters, Servers, Sidecars int
	Proxies                     string // a version of ProxySQL, or "stand-in"
	Figures                     []Figure
	// Limits are the highest allowed values by the name of the figure. They apply to each sample.
	Limits map[string]float64
	// Unknown are statements that no endpoint understood: there should be none.
	Unknown []string
}

// Figure is one sample.
type Figure struct {
	Name, Unit string
	Value      float64
}

func newReport(o Options) *Report {
	return &Report{Clusters: o.Clusters, Servers: o.Servers, Sidecars: o.Sidecars, Limits: map[string]float64{}}
}

func (r *Report) add(name string, value float64, unit string) {
	r.Figures = append(r.Figures, Figure{Name: name, Value: value, Unit: unit})
}

func (r *Report) addTimes(name string, times []time.Duration) {
	for _, d := range times {
		r.add(name, float64(d.Microseconds())/1000, "ms")
	}
}
