package templates

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"
)

// confirmTime is how long a file from Consul may be newer than the ledger before the Runner reports
// it. The ledger of a follower is some milliseconds behind.
const confirmTime = time.Second

// hold returns why the new content must not replace the file; "": it may. If the content is newer
// than the committed route, hold waits a short time for Switch.
func (r *Runner) hold(ctx context.Context, file []Assignment) string {
	limit := time.NewTimer(confirmTime)
	defer limit.Stop()
	for {
		committed, news := r.known()
		why, ahead := checkAssignments(file, r.inPlace(), committed)
		r.checked.Store(&news)
		if !ahead {
			return why
		}
		select {
		case <-news:
		case <-limit.C:
			return why
		case <-ctx.Done():
			return why
		}
	}
}

// inPlace returns the assignments in the present file.
func (r *Runner) inPlace() []Assignment {
	contents, err := os.ReadFile(r.cfg.Destination)
	if err != nil {
		return nil // there is no file to protect, or writing it will fail too
	}
	return Assignments(contents)
}

// checkAssignments compares a new file with the present one and with the committed routes. It
// returns the problem. ahead means that the only problem is a newer route in Consul.
//
// A template may omit a cluster. But if the present file contains that cluster, Consul has lost it.
// If nothing is committed, as after a start, the present file is the best known state.
func checkAssignments(file, inPlace []Assignment, committed map[string]Assignment) (why string, ahead bool) {
	floor := map[string]Assignment{}
	for _, a := range inPlace {
		floor[a.Cluster] = a
	}
	if len(file) == 0 && len(inPlace) > 0 {
		return fmt.Sprintf("Consul lists no clusters, but the generated file lists %s for cluster %s; if you removed "+
			"the clusters on purpose, delete the generated file", inPlace[0], inPlace[0].Cluster), false
	}
	named := map[string]bool{}
	for _, a := range file {
		named[a.Cluster] = true
		want, ok := committed[a.Cluster]
		has := floor[a.Cluster]
		switch {
		case ok && (a.Epoch < want.Epoch || (a.Epoch == want.Epoch && a.Writer != want.Writer)):
			return fmt.Sprintf("for cluster %s, Consul lists %s, but Remora expects %s",
				a.Cluster, a, want), false
		case ok && a.Epoch > want.Epoch && why == "":
			why = fmt.Sprintf("for cluster %s, Consul lists %s, but this node still has the older route to %s", a.Cluster, a,
				want)
		case !ok && a.Epoch < has.Epoch:
			return fmt.Sprintf(
				"for cluster %s, Consul lists %s, but the generated file is newer (%s). If Consul was reset, delete the "+
					"generated file",
				a.Cluster, a, has), false
		}
	}
	for _, a := range inPlace {
		if want, ok := committed[a.Cluster]; ok && !named[a.Cluster] {
			return fmt.Sprintf(
				"cluster %s is missing from Consul or the template, but Remora still has a route to %s. If you removed the "+
					"cluster, delete the generated file",
				a.Cluster, want), false
		}
	}
	return why, why != ""
}

// behind describes the clusters for which a newer epoch is committed than the file contains; "":
// none.
func (r *Runner) behind() string {
	committed, _ := r.known()
	var list []string
	for _, a := range r.inPlace() {
		if want, ok := committed[a.Cluster]; ok && want.Epoch > a.Epoch {
			list = append(list, fmt.Sprintf("for cluster %s, Remora expects %s, but the generated file lists "+
				"%s", a.Cluster, want, a))
		}
	}
	return strings.Join(list, "; ")
}

// hasUncommitted reports whether the file contains a route that was never committed, because it was
// rendered before the first Switch.
func (r *Runner) hasUncommitted() bool {
	committed, _ := r.known()
	for _, a := range r.inPlace() {
		want, ok := committed[a.Cluster]
		if ok && (a.Epoch > want.Epoch || (a.Epoch == want.Epoch && a.Writer != want.Writer)) {
			return true
		}
	}
	return false
}
