package explore

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/access"
)

// everyday are faults whose failed part comes back with its disk, and routine work.
var everyday = []choice{
	{8, "kill stop freeze freeze power-off isolate", "primary", ""},
	{5, "kill stop freeze power-off isolate", "replica1 replica2", ""},
	{5, "kill stop freeze power-off isolate cut-from-primary", "leader follower", ""},
	{2, "kill freeze", "proxy1 proxy2 proxy3", ""},
	{3, "switchover switchover transfer-leader alter-table", "", ""},
}

// healingTime is how long the cluster may take to become ready after the end of a fault.
const healingTime = 90 * time.Second

// Soak returns a scenario that runs one fleet through everyday events for a time. One event in five
// overlaps another, and one in forty lasts for minutes. Two servers get `semi_sync.blocked:
// degrade`.
func Soak(seed uint64, length time.Duration, servers int) Scenario {
	random := rand.New(rand.NewPCG(seed, 0))
	draw := func() Step {
		var rows []choice
		for _, row := range everyday {
			rows = append(rows, slices.Repeat([]choice{row}, row.weight)...)
		}
		word := func(list string) string {
			words := strings.Split(list, " ")
			return words[random.IntN(len(words))]
		}
		row := rows[random.IntN(len(rows))]
		step := Step{Action: word(row.actions), Target: word(row.targets)}
		if servers == 2 && step.Target == "replica2" {
			step.Target = "replica1"
		}
		if actions[step.Action].lasts {
			step.For = time.Duration(1+random.IntN(8)) * time.Second
		}
		if step.For > 0 && random.IntN(40) == 0 {
			step.For += 2 * time.Minute
		}
		return step
	}
	s := Scenario{Name: fmt.Sprint("soak-", seed), Length: length,
		Environment: Environment{Servers: servers, Nodes: 3, SemiSync: true, ServerDefaults: true, Applications: true,
			Policy: "anti_flap: 10s"}}
	if servers == 2 {
		s.Environment.Policy += ", semi_sync: {blocked: degrade}"
	}
	for range 1 + length/stepPause {
		s.Steps = append(s.Steps, draw())
		if random.IntN(5) == 0 {
			s.Steps = append(s.Steps, draw())
		}
		s.Steps = append(s.Steps, Step{AtOnce: true, Action: healAction})
	}
	return s
}

const healAction = "heal"

// heal waits until all faults have ended and the cluster is ready. If it does not become ready by
// itself, that is a page, and the operator follows the advice.
func heal(ctx context.Context, r *run, _ call) (undo, error) {
	r.temporary.Wait()
	isHealed := func(limit time.Duration) bool {
		for began := time.Now(); time.Since(began) < limit && sleep(ctx, time.Second); {
			h := r.history()
			if last := h.samples[len(h.samples)-1]; last.at.After(began) && last.isReady(time.Time{}) && r.clientsWrite(began) {
				return true
			}
		}
		return ctx.Err() != nil
	}
	if isHealed(r.deadline(healingTime)) {
		return nil, nil
	}
	s := r.sample(ctx)
	r.report(Violation{Page, fmt.Sprintf("after %.0f s", time.Since(r.history().start).Seconds()), s.summary()})
	r.note("%s", r.cli(ctx, commandTimeout, "status"))
	r.followFindings(ctx, s)
	r.awaitProgress(ctx)
	isHealed(r.deadline(healingTime))
	return nil, nil
}

// resourcesEvery is the time between two notes of what the sidecars use.
const resourcesEvery = 10 * time.Minute

// noteResources adds what each sidecar and its watchdog use to the figures of the result.
func (r *run) noteResources(ctx context.Context) {
	when := time.Since(r.history().start).Round(time.Minute)
	for i, c := range r.sidecars {
		metrics := r.metrics(ctx, i)
		r.figures = append(r.figures, fmt.Sprintf("after %s, %s (PID %d): %s, heap limit %.0f MB, %.0f goroutines, %s; watchdog: %s",
			when, c.Name, c.PID(), usage(c.PID()), valueOf(metrics, "go_memstats_next_gc_bytes")/1e6,
			valueOf(metrics, "go_goroutines"), r.diskUsage(ctx, r.dataDir(i)), usage(r.watchdogs[i].PID())))
	}
}

// usage describes the memory and the descriptors of a process. A missing process shows zeros.
func usage(pid int) string {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	descriptors, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return fmt.Sprintf("RSS %.0f MB, %d descriptors", valueOf(string(status), "VmRSS:")/1e3, len(descriptors))
}

// valueOf returns the number that follows a name at the start of a line; 0 without such a line.
func valueOf(text, name string) (value float64) {
	_, rest, _ := strings.Cut(text, "\n"+name)
	_, _ = fmt.Sscan(rest, &value)
	return value
}

// metrics returns the metrics of a sidecar; nothing if it does not answer.
func (r *run) metrics(ctx context.Context, node int) string {
	host := r.sidecars[node].host
	address := host.Addr(r.ports["api"][node])
	secret, _ := os.ReadFile(r.secretFile("fleet"))
	settings := access.Settings{Node: nodeName(node), Members: []access.Member{{Name: nodeName(node), Addrs: []string{address}}}}
	settings.Method.Secret = strings.TrimSpace(string(secret))
	members, err := access.New(settings, slog.New(slog.DiscardHandler))
	if err != nil {
		return ""
	}
	client := http.Client{Transport: members.Transport(host.Dial), Timeout: statementTimeout}
	defer client.CloseIdleConnections()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, members.URL(address)+"/metrics", nil)
	answer, err := client.Do(request)
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}

// diskUsage describes a directory, which may be on a disk that only the lab has mounted.
func (r *run) diskUsage(ctx context.Context, dir string) string {
	var out strings.Builder
	count := exec.CommandContext(ctx, "sh", "-c", `echo "$(find "$0" -type f | wc -l) files with $(du -sk "$0" | cut -f1) kB"`, dir)
	count.Stdout = &out
	if err := r.lab.Run(nil, count); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(out.String())
}

// noteTotals adds the figures of a whole soak.
func (r *run) noteTotals(ctx context.Context) {
	r.noteResources(ctx)
	h := r.history()
	const shortestGap = 500 * time.Millisecond
	var total, longest time.Duration
	last := h.start
	for _, o := range h.operations {
		if !o.isAcknowledgedWrite() {
			continue
		}
		if gap := o.done.Sub(last); gap > shortestGap {
			total, longest = total+gap, max(longest, gap)
		}
		last = o.done
	}
	events, pages := 0, 0
	alone := h.describeLoneTime()
	records, _ := r.readRecords(ctx) // the end of the run reports an error
	for _, e := range h.episodes {
		if e.step.Action == healAction {
			events++
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, v := range r.violations {
		if v.Check == Page {
			pages++
		}
	}
	r.figures = append(r.figures, alone, h.describeFailovers(records))
	if r.applications != nil {
		r.figures = append(r.figures, r.applications.figure())
	}
	r.figures = append(r.figures, fmt.Sprintf("%d events, %d pages; no proxy could write for %.1f s, at most %.1f s at a time",
		events, pages, total.Seconds(), longest.Seconds()))
}

// describeLoneTime says for how long the status has called the primary alone.
func (h *history) describeLoneTime() string {
	var total, current, longest time.Duration
	times := 0
	for n := 1; n < len(h.samples); n++ {
		switch s := h.samples[n]; {
		case s.leader == "":
		case s.AloneSince.IsZero():
			current = 0
		default:
			if current == 0 {
				times++
			}
			step := s.at.Sub(h.samples[n-1].at)
			total, current = total+step, current+step
			longest = max(longest, current)
		}
	}
	return fmt.Sprintf("the primary was alone %d times, for %.0f s in all, and at most %.0f s at a time", times,
		total.Seconds(), longest.Seconds())
}

// describeFailovers counts the failovers that the ledger still has, and those of a primary without
// a fault.
func (h *history) describeFailovers(records []record) string {
	all, needless := 0, 0
	for _, x := range records {
		if x.whole.Intent.Kind != model.KindFailover {
			continue
		}
		all++
		began := x.whole.Intent.At
		if !h.any(began.Add(-recoveryTime), began, func(e episode) bool {
			return e.target != nil && e.target.kind == server && e.target.index == x.from && e.effect&unusable != 0
		}) {
			needless++
		}
	}
	return fmt.Sprintf("%d of the last %d failovers replaced a primary without a fault", needless, all)
}
