package bench

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

// Result contains the values of one measurement.
type Result struct {
	Name    string    `json:"name"`
	About   string    `json:"about"`
	Servers string    `json:"servers,omitempty"` // "MariaDB 10.11.19"
	Proxies string    `json:"proxies,omitempty"` // a version of ProxySQL, or "stand-in"
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended"`
	// Load is the machine's load average before it began.
	Load string `json:"load_before"`
	// Figures have one value per round. The first figure is the main result.
	Figures []*Figure `json:"figures"`
	// Phases are the parts of the first figure, in order. They add up to it in each round.
	Phases []*Figure `json:"phases,omitempty"`
	// Recoveries are the records that the phases come from, one a round.
	Recoveries []model.Recovery `json:"recoveries,omitempty"`
	// Counts are sums over all rounds, such as client errors.
	Counts []Count `json:"counts,omitempty"`
	// Notes describe other events, such as a client error or a repeated round.
	Notes []string `json:"notes,omitempty"`
	// Broken contains a sentence for each violated limit or guarantee.
	Broken []string `json:"broken"`
	// Error is the reason why it ended early.
	Error string `json:"error,omitempty"`

	promises []promise
}

// Figure is something that was measured once a round.
type Figure struct {
	Name    string    `json:"name"`
	Unit    string    `json:"unit"`
	Values  []float64 `json:"values"`
	Summary Summary   `json:"summary"`
	// Limit is the maximum allowed median; 0 for no limit.
	Limit float64 `json:"limit,omitempty"`
}

// Count is a sum.
type Count struct {
	Name string `json:"name"`
	N    int    `json:"n"`
}

// Summary of some figures; zero for none.
type Summary struct {
	Min    float64 `json:"min"`
	Median float64 `json:"median"` // the lower of two
	P90    float64 `json:"p90"`
	Max    float64 `json:"max"`
}

func summarise(values []float64) Summary {
	if len(values) == 0 {
		return Summary{}
	}
	s := slices.Sorted(slices.Values(values))
	// The least value that nine tenths do not exceed.
	p90 := s[(9*len(s)+9)/10-1]
	return Summary{Min: s[0], Median: s[(len(s)-1)/2], P90: p90, Max: s[len(s)-1]}
}

// promise contains the limits for the median and the worst value of a figure; 0 for none.
type promise struct {
	figure        string
	median, worst float64
}

// Add notes a round's value of a figure.
func (r *Result) Add(figure, unit string, value float64) { add(&r.Figures, figure, unit, value) }

// AddTime notes a round's value of a figure that is a time.
func (r *Result) AddTime(figure string, d time.Duration) { r.Add(figure, "ms", ms(d)) }

// Count adds to a sum; n may be 0, so that it is shown.
func (r *Result) Count(name string, n int) {
	i := slices.IndexFunc(r.Counts, func(c Count) bool { return c.Name == name })
	if i < 0 {
		r.Counts, i = append(r.Counts, Count{Name: name}), len(r.Counts)
	}
	r.Counts[i].N += n
}

// SetLimit sets the limits for the median and the worst value of a figure, in its unit; 0 for no
// limit. They are checked at the end.
func (r *Result) SetLimit(figure string, median, worst float64) {
	r.promises = append(r.promises, promise{figure, median, worst})
}

// AddViolation records a violated limit or guarantee.
func (r *Result) AddViolation(format string, args ...any) {
	r.Broken = append(r.Broken, fmt.Sprintf(format, args...))
}

// maxNotes is how many notes a result keeps.
const maxNotes = 30

// Note records an event that is not a figure.
func (r *Result) Note(format string, args ...any) {
	if len(r.Notes) < maxNotes {
		r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	}
}

func add(to *[]*Figure, name, unit string, value float64) {
	i := slices.IndexFunc(*to, func(f *Figure) bool { return f.Name == name })
	if i < 0 {
		*to, i = append(*to, &Figure{Name: name, Unit: unit}), len(*to)
	}
	(*to)[i].Values = append((*to)[i].Values, value)
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// end computes the summaries and checks the limits.
func (r *Result) end() {
	r.Ended = time.Now()
	for _, f := range slices.Concat(r.Figures, r.Phases) {
		f.Summary = summarise(f.Values)
	}
	for _, p := range r.promises {
		i := slices.IndexFunc(r.Figures, func(f *Figure) bool { return f.Name == p.figure })
		if i < 0 {
			r.AddViolation("%s was never measured", p.figure)
			continue
		}
		f := r.Figures[i]
		f.Limit = p.median
		if p.median > 0 && f.Summary.Median > p.median {
			r.AddViolation("%s: the median is %.0f %s; the promise is %.0f %s", f.Name, f.Summary.Median, f.Unit, p.median,
				f.Unit)
		}
		if p.worst > 0 && f.Summary.Max > p.worst {
			r.AddViolation("%s: the worst is %.4g %s; the promise is %.4g %s", f.Name, f.Summary.Max, f.Unit, p.worst, f.Unit)
		}
	}
	if r.Broken == nil {
		r.Broken = []string{}
	}
}

// Environment returns the measured software, such as ", MariaDB 10.11.19, ProxySQL 2.7.1"; empty if
// there is none.
func (r *Result) Environment() string {
	var on string
	for _, part := range []string{r.Servers, proxyName(r.Proxies)} {
		if part != "" {
			on += ", " + part
		}
	}
	return on
}

func proxyName(kind string) string {
	if kind == "" || kind == "stand-in" {
		return kind
	}
	return "ProxySQL " + kind
}

// String formats the result as readable text.
func (r *Result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s%s: %s\n", r.Name, r.Environment(), r.About)
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "\tn\tmin\tmedian\tp90\tmax\t")
	for _, f := range r.Figures {
		f.line(t, f.Name)
	}
	for _, f := range r.Phases {
		f.line(t, "· "+f.Name)
	}
	t.Flush()
	for i, c := range r.Counts {
		if i > 0 {
			b.WriteString("; ")
		}
		fmt.Fprintf(&b, "%d %s", c.N, c.Name)
	}
	fmt.Fprintf(&b, "\nload average before: %s; it took %s\n", r.Load, r.Ended.Sub(r.Began).Round(time.Second))
	for _, n := range r.Notes {
		fmt.Fprintf(&b, "  %s\n", n)
	}
	for _, s := range r.Broken {
		fmt.Fprintf(&b, "BROKEN: %s\n", s)
	}
	if r.Error != "" {
		fmt.Fprintf(&b, "ENDED EARLY: %s\n", r.Error)
	}
	return b.String()
}

func (f *Figure) line(t *tabwriter.Writer, name string) {
	at := func(v float64) string {
		if v < 1 && v != 0 {
			return fmt.Sprintf("%.2g %s", v, f.Unit)
		}
		if v < 10 && v != 0 {
			return fmt.Sprintf("%.1f %s", v, f.Unit)
		}
		return fmt.Sprintf("%.0f %s", v, f.Unit)
	}
	s := f.Summary
	fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s\t%s\t\n", name, len(f.Values), at(s.Min), at(s.Median), at(s.P90), at(s.Max))
}
