package scale

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Report contains the results of a measurement.
type Report struct {
	Name      string    `json:"name"`
	Taken     time.Time `json:"taken"`
	CPUs      int       `json:"cpus"`
	Load      string    `json:"load"` // the machine's, when the measurement began
	Clusters  int       `json:"clusters"`
	Instances int       `json:"instances"`
	Sidecars  int       `json:"sidecars"`
	Interval  string    `json:"interval"`
	Proxies   string    `json:"proxies,omitempty"`
	Figures   []Figure  `json:"figures"`
	// Unknown are statements that no endpoint understood: there should be none.
	Unknown []string `json:"unknown,omitempty"`
}

// Figure is one number, or the spread of several: then Value is the median.
type Figure struct {
	Part  string  `json:"part"`
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit,omitempty"`
	Times *Spread `json:"times,omitempty"`
	// Limit is the maximum allowed value, in the figure's unit. It applies to each sample; 0 for no
	// limit.
	Limit float64 `json:"promise,omitempty"`
	// Missing means that the figure has a limit but was not measured.
	Missing bool `json:"missing,omitempty"`
}

// worst returns the value that is compared with the limit.
func (f *Figure) worst() float64 {
	if f.Times != nil {
		return f.Times.Max
	}
	return f.Value
}

// Spread is of times in milliseconds.
type Spread struct {
	N      int       `json:"n"`
	Min    float64   `json:"min"`
	Median float64   `json:"median"`
	P90    float64   `json:"p90"`
	Max    float64   `json:"max"`
	All    []float64 `json:"all"`
}

func newReport(name string, o Options) *Report {
	return &Report{
		Name: name, Taken: time.Now(), CPUs: runtime.NumCPU(), Load: load(),
		Clusters: o.Clusters, Instances: o.Instances, Sidecars: o.Sidecars, Interval: o.Interval.String(),
	}
}

// promise sets the limit of a figure that should already have been added.
func (r *Report) promise(name string, most float64) {
	if f := r.figure(name); f != nil {
		f.Limit = most
		return
	}
	r.Figures = append(r.Figures, Figure{Part: "missing", Name: name, Limit: most, Missing: true})
}

func (r *Report) figure(name string) *Figure {
	i := slices.IndexFunc(r.Figures, func(f Figure) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &r.Figures[i]
}

func (r *Report) add(part, name string, value float64, unit string) {
	r.Figures = append(r.Figures, Figure{Part: part, Name: name, Value: value, Unit: unit})
}

func (r *Report) addTimes(part, name string, times []time.Duration) {
	if len(times) == 0 {
		return
	}
	all := make([]float64, len(times))
	for i, d := range times {
		all[i] = float64(d.Microseconds()) / 1000
	}
	s := spreadOf(all)
	r.Figures = append(r.Figures, Figure{Part: part, Name: name, Value: s.Median, Unit: "ms", Times: s})
}

func spreadOf(values []float64) *Spread {
	all := slices.Sorted(slices.Values(values))
	at := func(q float64) float64 { return all[min(len(all)-1, int(q*float64(len(all))))] }
	return &Spread{N: len(all), Min: all[0], Median: at(0.5), P90: at(0.9), Max: all[len(all)-1], All: all}
}

// CheckLimits compares all runs of a measurement with the limits. It returns a line for each
// figure, and the violated limits.
func CheckLimits(runs []*Report) (lines, broken []string) {
	for _, f := range runs[0].Figures {
		if f.Limit == 0 {
			continue
		}
		var worst []float64
		for _, r := range runs {
			if of := r.figure(f.Name); !of.Missing {
				worst = append(worst, of.worst())
			}
		}
		if len(worst) < len(runs) {
			line := fmt.Sprintf("%s: measured in %d of %d runs, %s at most are promised", f.Name, len(worst), len(runs),
				number(f.Limit))
			lines, broken = append(lines, line), append(broken, line)
			continue
		}
		s := spreadOf(worst)
		line := fmt.Sprintf("%s: %s / %s / %s %s in %d runs (min, median, max), %s %s at most are promised",
			f.Name, number(s.Min), number(s.Median), number(s.Max), f.Unit, s.N, number(f.Limit), f.Unit)
		if lines = append(lines, line); s.Max > f.Limit {
			broken = append(broken, line)
		}
	}
	return lines, broken
}

// String formats the report as readable text.
func (r *Report) String() string {
	var b strings.Builder
	proxies := "no proxies"
	if r.Proxies != "" {
		proxies = "proxies: " + r.Proxies
	}
	fmt.Fprintf(&b, "%s: %d instances in %d clusters, %d sidecars, every %s, %s; %d CPUs, load %s at the beginning\n",
		r.Name, r.Instances, r.Clusters, r.Sidecars, r.Interval, proxies, r.CPUs, r.Load)
	for _, f := range r.Figures {
		if f.Missing {
			fmt.Fprintf(&b, "  %-8s %-58s not measured\n", f.Part, f.Name)
			continue
		}
		if t := f.Times; t != nil {
			fmt.Fprintf(&b, "  %-8s %-58s n=%d min %.0f ms, median %.0f ms, p90 %.0f ms, max %.0f ms\n", f.Part, f.Name, t.N,
				t.Min, t.Median, t.P90, t.Max)
			continue
		}
		fmt.Fprintf(&b, "  %-8s %-58s %s %s\n", f.Part, f.Name, number(f.Value), f.Unit)
	}
	for _, text := range r.Unknown {
		fmt.Fprintf(&b, "  no endpoint understood: %s\n", text)
	}
	return b.String()
}

func number(v float64) string {
	switch {
	case v >= 100 || v == float64(int64(v)):
		return fmt.Sprintf("%.0f", v)
	case v >= 1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%.4f", v)
	}
}

// Write writes reports as JSON.
func Write(file string, reports []*Report) error {
	raw, err := json.MarshalIndent(reports, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, append(raw, '\n'), 0o644); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}
