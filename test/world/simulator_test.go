package world

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname
)

// runtimeEdits change the Go runtime of the simulator: all random choices in a bubble come from the
// seed, and no goroutine is interrupted because of the time that it takes. With one processor and
// without garbage collection, the same seed then always produces the same run.
var runtimeEdits = []edit{
	{"rand.go", "func mrandinit(mp *m) {\n", `//go:linkname simulationSeed
var simulationSeed uint64

//go:nosplit
func simulationRand() uint64 { // splitmix64
	simulationSeed += 0x9e3779b97f4a7c15
	z := simulationSeed
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func mrandinit(mp *m) {
`},
	// Maps, and math/rand
	{"rand.go", "func rand() uint64 {\n", "func rand() uint64 {\n	if getg().bubble != nil {\n		return simulationRand()\n	}\n"},
	// The hash function of maps
	{"rand.go", "seed[i%len(seed)] ^= c\n", "seed[i%len(seed)] ^= c & 0\n"},
	// The ready case that a select chooses
	{"select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"},
	// The order of timers that expire at the same time
	{"time.go", "t.rand = cheaprand()", "t.rand = uint32(simulationRand())"},
	// Whether a goroutine that becomes ready runs next or last
	{"proc.go", "if randomizeScheduler && next && randn(2) == 0 {", "if next && gp.bubble != nil && simulationRand()%2 == 0 {"},
	// The order in which a context cancels its children, which otherwise depends on their addresses
	{"../context/context.go", "p.children[child] = struct{}{}\n", "p.children[child] = struct{}{}\nborn[child] = len(born)\n"},
	{"../context/context.go", "for child := range c.children {", "for _, child := range byAge(c.children) {"},
	{"../context/context.go", "var goroutines atomic.Int32\n", `var goroutines atomic.Int32

var born = map[canceler]int{}

func byAge(children map[canceler]struct{}) (list []canceler) {
	for child := range children {
		list = append(list, child)
		for i := len(list) - 1; i > 0 && born[list[i]] < born[list[i-1]]; i-- {
			list[i], list[i-1] = list[i-1], list[i]
		}
	}
	return list
}
`},
	// Only for speed: without garbage collection, the heap grows all the time, and the runtime never
	// adapts the first size of a stack.
	{"mem_linux.go", "	// Disable huge pages if the GODEBUG for it is set.\n	//\n", "	madvise(v, n, _MADV_HUGEPAGE)\n"},
	{"stack.go", "var startingStackSize uint32 = fixedStack", "var startingStackSize uint32 = 16 << 10"},
	// Time slices
	{"proc.go", "func retake(now int64) uint32 {\n", "func retake(now int64) uint32 {\n	return 0\n"},
	{"proc.go", "if pp.schedtick%61 == 0 && ", "if false && "},
	{"sema.go", "internal_sync_nanotime() int64 {\n	return nanotime()", "internal_sync_nanotime() int64 {\n	return 1"},
}

//go:linkname simulationSeed runtime.simulationSeed
var simulationSeed uint64

// envSchedule contains the schedule that a simulator plays, as JSON.
const envSchedule = "SIM_SCHEDULE"

// simulator is a test binary with the edited runtime. Each schedule gets its own process, because a
// run also depends on what the process did before.
type simulator struct {
	path    string
	mistake string // the name of the sabotage to play; "": none
}

// newSimulator builds one. With a runtime that the edits do not fit, runs of one seed differ.
func newSimulator(t *testing.T, sabotage ...edit) simulator {
	t.Helper()
	replace, err := replacements(t.TempDir(), runtimeDir(t), runtimeEdits)
	if err != nil {
		t.Logf("the same seed can produce different runs: adapt runtimeEdits to this version of Go: %v", err)
		replace = map[string]string{}
	}
	mistakes, err := replacements(t.TempDir(), moduleDir, sabotage)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(replace, mistakes)
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	overlay, bin := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "world.test")
	if err := os.WriteFile(overlay, list, 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", bin, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the simulator: %v\n%s", err, out)
	}
	return simulator{path: bin}
}

func runtimeDir(t *testing.T) string {
	out, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatalf("go env GOROOT: %v", err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), "src", "runtime")
}

// result is what a simulator prints.
type result struct {
	Outcome
	// Random is the state of the random numbers at the end. In about 1 of 600 runs, one more number
	// was drawn, and the outcome was the same.
	Random uint64
}

// play runs a schedule in a new process. Its environment is always the same: the addresses of
// allocated memory, and with them the order of maps, depend on it.
func (bin simulator) play(ctx context.Context, s Schedule) (r result) {
	limit := 5 * time.Minute
	if bin.mistake != "" {
		limit = 10 * time.Second // a mistake can cause an endless loop
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	schedule, unknown := json.Marshal(s)
	var out, problem bytes.Buffer
	cmd := exec.CommandContext(ctx, bin.path)
	cmd.Args = []string{"world.test", "-test.run=^TestPlayed$"}
	cmd.Env = []string{"GOMAXPROCS=1", "GOGC=off", envSchedule + "=" + string(schedule)}
	if bin.mistake != "" {
		cmd.Env = append(cmd.Env, envMistake+"="+bin.mistake)
	}
	cmd.Stdout, cmd.Stderr = &out, &problem
	if err := errors.Join(unknown, cmd.Run(), ctx.Err(), json.Unmarshal(out.Bytes(), &r)); err != nil {
		r.Failures = append(r.Failures, fmt.Sprintf("the simulator ended without a result: %v\n%s%s", err, &out, &problem))
	}
	return r
}

// TestPlayed is the simulator's part of play.
func TestPlayed(t *testing.T) {
	text := os.Getenv(envSchedule)
	if text == "" {
		t.Skip("a simulator runs it")
	}
	var s Schedule
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		t.Fatal(err)
	}
	cryptotest.SetGlobalRandom(t, s.Seed)
	synctest.Test(t, func(t *testing.T) {
		simulationSeed = s.Seed
		r := result{Outcome: s.Run(Options{})}
		r.Random = simulationSeed
		if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
			t.Fatal(err)
		}
		os.Exit(0) // some goroutines of raft never end
	})
}

func TestTheSameSeedAlwaysProducesTheSameRun(t *testing.T) {
	if _, err := replacements(t.TempDir(), runtimeDir(t), runtimeEdits); err != nil {
		t.Fatalf("adapt runtimeEdits to this version of Go: %v", err)
	}
	bin := newSimulator(t)
	random := map[uint64]bool{}
	for seed := range number(t, envN, 3) {
		s := scheduleOf(number(t, envSeed, 1) + seed)
		first := bin.play(t.Context(), s)
		for range 4 {
			if again := bin.play(t.Context(), s); !reflect.DeepEqual(first.Outcome, again.Outcome) {
				t.Errorf("two runs of seed %d differ:\n%s\n\n%s", s.Seed, strings.Join(first.Trace, "\n"),
					strings.Join(again.Trace, "\n"))
				break
			}
		}
		random[first.Random] = true
	}
	if len(random) < 2 {
		t.Error("all seeds make the same random choices")
	}
}
