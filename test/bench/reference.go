package bench

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

// comparison measures this version and a fixed commit in turn, so that a slow loss of speed is
// noticed. The setup is that of many users: ProxySQL's monitor runs, and some sessions connect
// directly to the servers. Both versions get the same file, and only their CLI is used.
type comparison struct {
	commit string
	limit  float64                                                    // for the ratio of the medians
	rounds int                                                        // on one fleet
	play   func(context.Context, *installation) (lab.Interval, error) // nil: many primaries die
}

func comparisons() []Measurement {
	return []Measurement{
		{Name: "switchover-reference", About: "switchovers, compared with the commit e011c93", Times: 10,
			Run: comparison{"e011c93", 1, 5, switchOver}.run},
		{Name: "kill-reference", About: "SIGKILL to the primary, compared with the commit 5e07cfbc", Times: 5,
			Run: comparison{"5e07cfbc", 0.8, 1, strikePrimary((*lab.Server).Kill)}.run},
		{Name: "freeze-reference", About: "SIGSTOP to the primary, compared with the commit 5e07cfbc", Times: 5,
			Run: comparison{"5e07cfbc", 1.1, 1, strikePrimary((*lab.Server).Freeze)}.run},
		{Name: "switchover-5e07cfbc", About: "switchovers, compared with the commit 5e07cfbc", Times: 10,
			Run: comparison{"5e07cfbc", 1.1, 5, switchOver}.run},
		{Name: "rack-reference", About: "100 failovers at once, compared with the commit e011c93", Times: 5, NoServers: true,
			Run: comparison{commit: "e011c93", limit: 1, rounds: 1}.run},
		{Name: "orchestrator", About: "switchovers and kills, compared with orchestrator", Times: 5,
			Run: func(ctx context.Context, r *Run) error { return withOrchestrator(ctx, r, 0) }},
		{Name: "orchestrator-30ms", About: "the same with a round trip of 30 ms between all hosts", Times: 5,
			Run: func(ctx context.Context, r *Run) error { return withOrchestrator(ctx, r, 30*time.Millisecond) }},
	}
}

func (c comparison) run(ctx context.Context, r *Run) error {
	reference, err := buildCommit(ctx, c.commit)
	if err != nil {
		r.Note("not measured: %v", err)
		return nil
	}
	for done := 0; done < r.N; done += c.rounds {
		for _, binary := range []string{r.Binary, reference} {
			if err := r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
				if c.play == nil {
					return c.killRack(ctx, r, l, binary, binary == reference)
				}
				return c.playOn(ctx, r, l, binary, binary == reference)
			}); err != nil {
				return err
			}
		}
	}
	ratio := summarise(r.Figures[0].Values).Median / summarise(r.Figures[1].Values).Median
	if r.Note("this version takes %.2f times as long as %s; the limit is %.1f", ratio, c.commit,
		c.limit); ratio > c.limit {
		r.AddViolation("this version is too slow compared with %s", c.commit)
	}
	return nil
}

func (c comparison) playOn(ctx context.Context, r *Run, l *lab.Lab, binary string, isReference bool) error {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	in, err := install(ctx, r, l, binary, measured().Topology)
	if err != nil {
		return err
	}
	for range c.rounds {
		if err := in.settle(ctx); err != nil {
			return err
		}
		seen, err := c.play(ctx, in)
		if err != nil {
			return err
		}
		if isReference {
			r.AddTime("pause with "+c.commit, seen.To.Sub(seen.From))
			continue
		}
		r.AddTime("pause with this version", seen.To.Sub(seen.From))
		rec, err := in.lastRecovery(ctx)
		if err != nil {
			return err
		}
		r.addPhases(rec, seen)
	}
	return nil
}

func (c comparison) killRack(ctx context.Context, r *Run, l *lab.Lab, binary string, isReference bool) error {
	opts, version := r.opts.Scale, "this version"
	opts.Out, opts.StandIn, opts.Binary, opts.Early = r.opts.Out, r.StandIn, cmp.Or(binary, opts.Binary), isReference
	if isReference {
		version = c.commit
	}
	times, err := scale.TimeFailovers(ctx, l, opts)
	if err == nil {
		r.AddTime("last failover with "+version, slices.Max(times))
	}
	return err
}

// buildCommit builds the program of a commit into the user's cache, once.
func buildCommit(ctx context.Context, commit string) (string, error) {
	cache, err := os.UserCacheDir()
	program := filepath.Join(cache, "remora", "remora-"+commit)
	if _, missing := os.Stat(program); err != nil || missing == nil {
		return program, err
	}
	const script = `cd "$(git rev-parse --show-toplevel)"; git cat-file -e "$1"; dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT
		git archive "$1" | tar -xC "$dir"; CGO_ENABLED=0 go -C "$dir" build -trimpath -o "$2" ./cmd/remora`
	if out, err := exec.CommandContext(ctx, "sh", "-euc", script, "sh", commit, program).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the commit %s: %w: %s", commit, err, out)
	}
	return program, nil
}

// installation is a fleet of any version.
type installation struct {
	lab            *lab.Lab
	db             *lab.Topology
	binary, config string
	load           *lab.Load
	clients        []string // the addresses of the proxies
	proxies        []*lab.Proxy
	direct         []*sql.DB
}

const referenceConfig = `node: node%d
nodes: [%s]
data_dir: %q
mysql: {user: remora, password: {env: OWN}, replication_user: repl, replication_password: {env: REPL}%s}
proxysql: {admin: %q, user: admin, password: {env: ADMIN}}
clusters:
  main:
    seeds: [%q, %q, %q]
    hostgroups: {writer: 10, reader: 20}
    policy: {durability: semi_sync, anti_flap: 0s}
`

var referenceEnv = []string{"OWN=" + lab.RemoraUser.Password, "REPL=" + lab.ReplUser.Password,
	"ADMIN=" + lab.AdminUser.Password}

func install(ctx context.Context, r *Run, l *lab.Lab, binary string, spec lab.Spec,
	grants ...string) (in *installation, err error) {
	in = &installation{lab: l, binary: binary}
	if binary == "" {
		in.binary, err = l.BuildTool(ctx, "github.com/remora-ha/remora/cmd/remora")
		if err != nil {
			return nil, err
		}
	}
	spec.Server.Flavor = r.Flavor
	in.db, err = l.Topology(ctx, spec)
	if err != nil {
		return nil, err
	}
	if err := in.db.Primary().Exec(ctx, grants...); err != nil {
		return nil, err
	}
	variables, err := fleet.Greeting(ctx, in.db.Primary())
	keys, keysErr := lab.PublicKeys()
	nodes := ""
	for i := range 3 {
		raft, raftErr := l.Addr()
		api, apiErr := l.Addr()
		nodes, err = nodes+fmt.Sprintf("{name: node%d, raft: %q, api: %q}, ", i+1, raft, api), cmp.Or(err, raftErr, apiErr)
	}
	if err = cmp.Or(err, keysErr); err != nil {
		return nil, err
	}
	for i := range 3 {
		p, err := l.Proxy(ctx, lab.ProxyOptions{Name: fmt.Sprint("proxy", i+1), Monitor: true, Variables: variables,
			StandIn: r.StandIn})
		if err != nil {
			return nil, err
		}
		r.Servers, r.Proxies, in.clients = variables["mysql-server_version"], p.Kind(), append(in.clients, p.ClientAddr)
		in.proxies = append(in.proxies, p)
		if err := in.startSidecar(ctx, i, keys, func(keys string) string {
			return fmt.Sprintf(referenceConfig, i+1, nodes, filepath.Join(l.Dir(), fmt.Sprint("data", i)), keys, p.AdminAddr,
				in.db.Servers[0].Addr, in.db.Servers[1].Addr, in.db.Servers[2].Addr)
		}); err != nil {
			return nil, err
		}
	}
	in.load, err = l.Load(ctx, lab.LoadOptions{Addrs: in.clients, Writers: 8, Pace: 20 * time.Millisecond})
	return in, err
}

// startSidecar leaves out mysql.public_keys for a version that does not know it.
func (in *installation) startSidecar(ctx context.Context, i int, keys string, config func(keys string) string) error {
	text := config(fmt.Sprintf(", public_keys: %q", keys))
	in.config = filepath.Join(in.lab.Dir(), "config.yaml")
	if err := os.WriteFile(in.config, []byte(text), 0o600); err != nil {
		return err
	}
	if _, err := in.remora(ctx, "config", "show", in.config); err != nil {
		text = config("")
	}
	p, err := in.lab.Sidecar(ctx, lab.SidecarOptions{Name: fmt.Sprint("node", i+1), Binary: in.binary, Config: text,
		Env: referenceEnv})
	if err == nil {
		in.config = p.ConfigFile()
	}
	return err
}

func (in *installation) remora(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, in.binary, append(args, "--config", in.config)...)
	cmd.Env = append(os.Environ(), referenceEnv...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("remora %v: %w: %s", args, err, out)
	}
	return out, err
}

// settle waits until clients write and a switchover is possible. It then opens the direct sessions.
func (in *installation) settle(ctx context.Context) error {
	if _, err := in.load.AwaitWrites(ctx, time.Now()); err != nil {
		return err
	}
	err := lab.Eventually(ctx, "a switchover is possible", 200*time.Millisecond, func() (bool, string) {
		_, err := in.remora(ctx, "switchover", "main", "--dry-run")
		return err == nil, fmt.Sprint(err)
	})
	for _, db := range in.direct {
		_ = db.Close() // Remora may have ended the session
	}
	in.direct = nil
	for i := 0; err == nil && i < 3*len(in.db.Servers); i++ {
		var db *sql.DB
		if db, err = sql.Open("mysql", in.db.Servers[i/3].DSN(lab.AppUser)); err == nil {
			in.direct, err = append(in.direct, db), db.PingContext(ctx)
		}
	}
	return errors.Join(err, wait(ctx, 2*warm))
}

func switchOver(ctx context.Context, in *installation) (lab.Interval, error) {
	return switchOverWith(ctx, in)
}

func switchOverWith(ctx context.Context, in *installation, flags ...string) (lab.Interval, error) {
	began := time.Now()
	if _, err := in.remora(ctx, append([]string{"switchover", "main"}, flags...)...); err != nil {
		return lab.Interval{}, err
	}
	_, err := in.load.AwaitWrites(ctx, time.Now())
	seen := in.load.Window(began, time.Now())
	if len(seen.Failures) > 0 {
		err = fmt.Errorf("clients got errors: %v", seen.Samples(3))
	}
	return seen.Outage, err
}

// strikePrimary returns a round that lasts from a fault of the primary until the next write.
func strikePrimary(fault func(*lab.Server) error) func(context.Context, *installation) (lab.Interval, error) {
	return func(ctx context.Context, in *installation) (seen lab.Interval, err error) {
		seen.From = time.Now()
		if err := fault(in.db.Primary()); err != nil {
			return seen, err
		}
		seen.To, err = in.load.First(ctx, time.Now())
		return seen, err
	}
}

func (in *installation) lastRecovery(ctx context.Context) (rec model.Recovery, err error) {
	err = lab.Eventually(ctx, "the end of the recovery", 100*time.Millisecond, func() (bool, string) {
		var list []model.Recovery
		out, err := in.remora(ctx, "recovery", "list", "--json")
		if err = cmp.Or(err, json.Unmarshal(out, &list)); err != nil || len(list) == 0 {
			return false, fmt.Sprint(err)
		}
		rec = list[0]
		return !rec.EndedAt.IsZero(), rec.Intent.ID
	})
	return rec, err
}
