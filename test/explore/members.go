package explore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// This file has the actions that change the members and the configuration of the fleet.

// request runs a command that Remora may refuse.
func (r *run) request(ctx context.Context, args ...string) error {
	if out := r.remora(ctx, args...); out.code != 0 {
		return fmt.Errorf("remora %s: exit code %d", args[0], out.code)
	}
	return nil
}

func drainNode(ctx context.Context, r *run, c call) (undo, error) {
	r.remora(ctx, "node", "drain", c.Name) // if it fails, the drain may have begun
	return func(ctx context.Context) error { return r.request(ctx, "node", "drain", c.Name, "--cancel") }, nil
}

// mayLoseData returns an error unless the other voters keep the ledger.
func (r *run) mayLoseData(c *component) error {
	if r.env.NoDataDir || len(r.sidecars) < 3 ||
		slices.ContainsFunc(r.sidecars, func(o *component) bool { return o != c && r.has(o, unusable) }) {
		return errors.New("the other voters are no majority with a ledger")
	}
	return nil
}

func replaceDisk(ctx context.Context, r *run, c call) (undo, error) {
	if err := r.mayLoseData(c.component); err != nil {
		return nil, err
	}
	start, err := kill(ctx, r, c)
	files, _ := filepath.Glob(filepath.Join(c.Dir(), "data", "*"))
	for _, f := range files {
		err = errors.Join(err, os.RemoveAll(f))
	}
	return start, err
}

// removeNode removes a voter. At the end it joins again.
func removeNode(ctx context.Context, r *run, c call) (undo, error) {
	if err := r.mayLoseData(c.component); err != nil {
		return nil, err
	}
	if err := r.request(ctx, "node", "remove", c.Name, "--yes"); err != nil {
		r.remora(ctx, "node", "drain", c.Name, "--cancel")
		return nil, err
	}
	start, _ := stop(ctx, r, c)
	r.note("%s", r.cliOn(ctx, c.component, commandTimeout, "node", "reset", "--yes"))
	return start, nil
}

func changePolicy(ctx context.Context, r *run, _ call) (undo, error) {
	exported, file := r.cli(ctx, commandTimeout, "config", "export"), filepath.Join(r.lab.Dir(), "clusters.yaml")
	apply := func(ctx context.Context, text string) error {
		return errors.Join(os.WriteFile(file, []byte(text), 0o600), r.request(ctx, "config", "apply", file))
	}
	if err := apply(ctx, strings.Replace(exported.stdout, "max_lag: 30s", "max_lag: 45s", 1)); err != nil {
		return nil, err
	}
	return func(ctx context.Context) error { return apply(ctx, exported.stdout) }, nil
}

// setExcluded makes the policy ignore a list of servers, instead of those that it ignored before.
func (r *run) setExcluded(ctx context.Context, servers []string) error {
	var spec struct {
		Clusters map[string]map[string]any
		Rest     map[string]any `yaml:",inline"`
	}
	if err := yaml.Unmarshal([]byte(r.cli(ctx, commandTimeout, "config", "export").stdout), &spec); err != nil {
		return err
	}
	policy, ok := spec.Clusters["main"]["policy"].(map[string]any)
	if !ok {
		return errors.New("the export has no policy")
	}
	rules, _ := policy["servers"].([]any)
	rules = rules[:max(0, len(rules)-len(r.excluded))]
	for _, server := range servers {
		rules = append(rules, map[string]any{"match": server, "ignore": true})
	}
	policy["servers"] = rules
	file := filepath.Join(r.lab.Dir(), "excluded.yaml")
	text, err := yaml.Marshal(spec)
	if err = errors.Join(err, os.WriteFile(file, text, 0o600), r.request(ctx, "config", "apply", file)); err == nil {
		r.excluded = servers
	}
	return err
}

// endExclusions is the last step of docs/on-call/emergency.md#several-servers-may-be-the-primary.
func (r *run) endExclusions(ctx context.Context) {
	if len(r.excluded) == 0 {
		return
	}
	if err := r.setExcluded(ctx, nil); err != nil {
		r.note("the excluded servers stay excluded: %v", err)
	}
}

// recoverFleet follows docs/on-call/emergency.md after a majority has lost its data.
func (r *run) recoverFleet(ctx context.Context, survivor *component) {
	// The only copy of the ledger is on this host, so the operator has to repair it first.
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool {
		return e.target != survivor || e.effect&exclusive == 0
	}))
	starts := map[*component]undo{}
	for _, c := range r.sidecars {
		if !r.has(c, exclusive) {
			defer r.end(ctx, r.begin(Step{Action: "replace-disk"}, c))
			starts[c], _ = stop(ctx, r, call{component: c})
		}
	}
	out := r.cliOn(ctx, survivor, commandTimeout, "fleet", "recover", "--yes")
	r.note("%s", out)
	for _, start := range starts {
		if err := start(ctx); err != nil {
			r.note("a sidecar does not start: %v", err)
		}
	}
	if out.code == 0 {
		r.remora(ctx, "resume", "--all")
	}
}
