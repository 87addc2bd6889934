package sidecar

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/disk"
)

// reloader applies a changed file to a running sidecar, and reports where the file differs from
// the fleet.
type reloader struct {
	cfg   *config.Config
	specs func() *ledger.Specs
	// apply gives the new settings to the components. After an error they keep the old ones.
	apply func(next *config.Config) error
	log   *slog.Logger

	turn   sync.Mutex // held during a reload
	report atomic.Pointer[fileReport]
	// exact is the last file, if the current configuration has more definitions; otherwise nil.
	exact *config.Config
}

// fileReport is what was last found out about the file.
type fileReport struct {
	failed      error           // of the last reload
	restart     []string        // keys that need a restart
	undefined   []string        // commands and accounts that the fleet uses and the file lacks
	unlisted    []topology.Addr // servers of an upstream that the file does not allow
	differences []policy.Difference
}

func (r *reloader) last() fileReport { return *cmp.Or(r.report.Load(), &fileReport{}) }

// onHangup reloads the file after each SIGHUP until ctx ends.
func (r *reloader) onHangup(ctx context.Context) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			_, _ = r.reload() // it logs the result
		}
	}
}

// compareAlways compares the file with each new configuration of the fleet until ctx ends.
func (r *reloader) compareAlways(ctx context.Context, agreed *async.Signals) {
	changed, stop := agreed.Watch(async.Fleet)
	defer stop()
	for compared := (*ledger.Specs)(nil); ctx.Err() == nil; {
		if specs := r.specs(); specs != compared {
			compared = specs
			async.Abandonable(ctx, disk.Timeout, func() {
				r.turn.Lock()
				defer r.turn.Unlock()
				r.dropOldDefinitions()
				r.compare(r.last())
			})
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// compare completes a report and stores it. It reads the clusters from the file, because operators
// apply a changed file without a reload. The caller holds r.turn.
func (r *reloader) compare(report fileReport) fileReport {
	cfg, specs := r.cfg.Current(), r.specs()
	report.undefined, report.differences = nil, []policy.Difference{}
	if !cfg.IsAgent() {
		report.undefined = config.Undefined(specs.Clusters, cfg.Definitions())
		report.unlisted = cfg.UnlistedSources(specs.Clusters)
	}
	if file := cfg.ClusterFile(); len(file.Written) > 0 && specs.Version > 0 {
		report.differences = policy.Compare(specs.Clusters, file.For(specs.Clusters, nil))
		if r.isUnedited(file.Written, len(report.differences) == 0, specs.Version > 1) {
			report.differences = []policy.Difference{}
		}
	}
	r.report.Store(&report)
	return report
}

// isUnedited reports whether the clusters of the file are still those that last matched the fleet,
// or with which this node joined a fleet that had changed already. A difference then comes from a
// command, and not from an edit that nobody has applied. It records the clusters in data_dir.
func (r *reloader) isUnedited(clusters map[string]policy.Cluster, matches, fleetChanged bool) bool {
	raw, err := json.Marshal(clusters)
	if err != nil || r.cfg.DataDir == "" || r.cfg.File == "" {
		return false
	}
	digestOf := func(raw []byte) []byte { return fmt.Appendf(nil, "%x", sha256.Sum256(raw)) }
	file, digest := filepath.Join(r.cfg.DataDir, "known-clusters.json"), digestOf(raw)
	stored, _ := atomicfile.Read(file)
	earlier := withEarlierDefaults(clusters)
	for _, form := range [][]byte{raw, earlier, ledger.LegacyClusters(earlier)} {
		if bytes.Contains(stored, digestOf(form)) {
			return true
		}
	}
	isNew := matches || (len(stored) == 0 && fleetChanged)
	return isNew && atomicfile.WriteVolatileJSON(file, 0o600, string(digest)) == nil
}

// withEarlierDefaults encodes the clusters of a file as c39fbaf1 did for its stored digest.
func withEarlierDefaults(written map[string]policy.Cluster) []byte {
	earlier := policy.Cluster{Mode: policy.Manage, Policy: policy.Policy{Durability: policy.Async, WaitCount: 1}}
	clusters := map[string]policy.Cluster{}
	for name, c := range written {
		clusters[name] = c.Completed(earlier)
	}
	raw, _ := json.Marshal(clusters) // all settings can be encoded
	return raw
}

// reload applies the local settings of the file. After an error nothing has changed.
func (r *reloader) reload() (api.ReloadReply, error) {
	r.turn.Lock()
	defer r.turn.Unlock()
	reply, report := api.ReloadReply{Node: r.cfg.Node}, r.last()
	next, err := r.load()
	report.failed = err
	if err != nil {
		r.report.Store(&report)
		r.log.Error("configuration not reloaded", "error", err)
		return reply, api.Refusef("%s keeps its configuration: %v", r.cfg.Node, err)
	}
	applied, restart := r.cfg.Compare(next)
	r.cfg.Reload(next)
	// Settings that need a restart have not proved to work yet.
	report.restart = restart
	if len(restart) == 0 && r.exact == nil {
		if err := next.SaveCopy(); err != nil {
			r.log.Warn("configuration not copied", "error", err)
		}
	}
	r.log.Info("configuration reloaded", "file", r.cfg.File, "applied", applied, "needs_restart", restart)
	reply.Applied, reply.NeedsRestart = append([]string{}, applied...), append([]string{}, restart...)
	reply.Clusters = r.compare(report).differences
	return reply, nil
}

// load reads and checks the file, and gives it to the components.
func (r *reloader) load() (*config.Config, error) {
	if r.apply == nil {
		return nil, errors.New("it has no file")
	}
	next, err := config.Load(r.cfg.File)
	if err != nil {
		return nil, err
	}
	next.ShareTrust(r.cfg)
	used, missing := &next, r.missingIn(&next)
	if len(missing) > 0 {
		// The clusters of the file may need its new definitions before they can be applied.
		afterApply := maps.Clone(r.specs().Clusters)
		maps.Copy(afterApply, next.Clusters)
		if len(config.Undefined(afterApply, next.Definitions())) > 0 {
			return nil, fmt.Errorf("the fleet still uses %s, which the configuration file no longer defines; first update "+
				"the cluster configuration with `remora config apply`", phrase.List(missing))
		}
		used = next.WithDefinitions(r.cfg.Current(), missing)
	}
	if err := r.apply(used); err != nil {
		return nil, err
	}
	r.exact = nil
	if len(missing) > 0 {
		r.exact = &next
	}
	return used, nil
}

// missingIn returns the definitions that the fleet uses, that this node has, and that a file lacks.
func (r *reloader) missingIn(file *config.Config) []string {
	return slices.DeleteFunc(config.Undefined(r.specs().Clusters, file.Definitions()),
		func(key string) bool { return file.IsAgent() || slices.Contains(r.last().undefined, key) })
}

// dropOldDefinitions completes the last reload when the fleet no longer uses what the file lacks.
func (r *reloader) dropOldDefinitions() {
	if r.exact == nil || len(r.missingIn(r.exact)) > 0 {
		return
	}
	if err := r.apply(r.exact); err != nil {
		r.log.Error("configuration not reloaded", "error", err)
		return
	}
	r.cfg.Reload(r.exact)
	r.exact = nil
}

// notices returns what an operator must correct in the file.
func (r *reloader) notices() (list []string) {
	report := r.last()
	if invalid := r.cfg.Current().Invalid; invalid != nil {
		first, _, _ := strings.Cut(invalid.Error(), "\n")
		list = append(list, fmt.Sprintf("this sidecar is running with the last valid configuration, because the "+
			"configuration file is invalid: %s. Run `remora config check`, correct the file and run `remora config "+
			"reload`%s", first, phrase.When(r.cfg.Current().API.Token != (config.Secret{}),
			". Until then, this node accepts the api.token of that older configuration")))
	}
	if report.failed != nil {
		list = append(list, fmt.Sprintf("the new configuration was not loaded: %v. After you fix the problem, run "+
			"`remora config reload`", report.failed))
	}
	if len(report.restart) > 0 {
		list = append(list, "restart the sidecar to apply the changes to "+phrase.List(report.restart))
	}
	if len(report.undefined) > 0 {
		list = append(list, fmt.Sprintf("the fleet uses %s, which this node's configuration file does not define; "+
			"update the file and run `remora config reload`", phrase.List(report.undefined)))
	}
	if len(report.unlisted) > 0 {
		list = append(list, fmt.Sprintf("as the leader, this node could not follow %s; add that upstream to "+
			"discovery.allow, and run `remora config reload`", topology.JoinAddrs(report.unlisted)))
	}
	if n := len(report.differences); n > 0 {
		list = append(list, fmt.Sprintf("the configuration file differs from the fleet's configuration in %s%s. To see "+
			"the differences, run `remora config diff`. If you want all of them, run `remora config apply`. "+
			"Otherwise correct the file and run `remora config reload`",
			describeDifference(report.differences[0].Cluster, report.differences[0].Key),
			phrase.When(n > 1, " and in %s", phrase.Count(n-1, "other setting"))))
	}
	return list
}

// warnOfExposedSecrets logs which secret files other users can read.
func warnOfExposedSecrets(c *config.Config, log *slog.Logger) {
	exposed := c.ExposedSecrets()
	for _, file := range slices.Sorted(maps.Keys(exposed)) {
		log.Warn("secret file readable by others", "file", file, "solution", exposed[file])
	}
}

// describeDifference names a setting, such as "`policy.durability` of cluster main". One of the
// arguments can be empty.
func describeDifference(cluster, key string) string {
	switch {
	case key == "":
		return "cluster " + cluster
	case cluster == "":
		return "`" + key + "`"
	}
	return "`" + key + "` of cluster " + cluster
}
