package templates

import (
	"context"
	"os"
	"regexp"
	"slices"
	"time"
)

// namesEvery is the interval at which the names of HAProxy's servers are looked up, and
// namesPatience how long one round waits for the answers.
const namesEvery, namesPatience = 5 * time.Second, 100 * time.Millisecond

// serverLine finds the host of a server in HAProxy's configuration.
var serverLine = regexp.MustCompile(`(?m)^\s*server \S+ ([\w.-]+):\d+`)

// followNames makes a reload due if the name of a server in the file has lost an address, because
// HAProxy looks names up only when it loads its file. It reports whether it has done that.
func (r *Runner) followNames(ctx context.Context) bool {
	contents, err := os.ReadFile(r.cfg.Destination)
	if err != nil || len(r.cfg.Reload) == 0 || r.isOnce {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, namesPatience)
	defer cancel()
	known, moved := map[string][]string{}, ""
	for _, m := range serverLine.FindAllSubmatch(contents, -1) {
		host := string(m[1])
		now, err := r.cfg.Lookup(ctx, host)
		if err != nil { // after a reload, HAProxy would have no address at all
			known[host] = r.addresses[host]
			continue
		}
		before, wasInFile := r.addresses[host]
		isLost := slices.ContainsFunc(before, func(ip string) bool { return !slices.Contains(now, ip) })
		known[host] = now
		if isLost || (wasInFile && before == nil) {
			moved = host
		}
	}
	if moved != "" && os.WriteFile(r.marker(), nil, 0o600) != nil {
		return false
	}
	r.addresses = known
	if moved != "" {
		r.cfg.Log.Info("server address changed", "file", r.cfg.Destination, "host", moved)
	}
	return moved != ""
}
