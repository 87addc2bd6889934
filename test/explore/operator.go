package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

const (
	// progressTime is how long writes may take to return. remedyTime is the same after a remedy.
	progressTime, remedyTime = 40 * time.Second, 15 * time.Second
	// reactionTime is how long a remedy is printed before the operator follows it.
	reactionTime = 4 * time.Second
	// maxAttempts is how often the operator follows the same remedy.
	maxAttempts = 2
)

// awaitProgress is the check of progress. It waits until clients can write, and follows the remedy
// that the status prints. It returns early if the reachable servers do not allow writes.
func (r *run) awaitProgress(ctx context.Context) {
	defer r.awaitAgreement(ctx)
	defer r.endExclusions(ctx)
	defer r.countProgress()
	began := time.Now()
	deadline, attempts := began.Add(progressTime), map[string]int{}
	if r.hasNoProgress() { // the scenario has its verdict; this wait only lets the data be compared
		deadline = began.Add(remedyTime)
	}
	var advice string
	var printedSince time.Time
	for ; !r.clientsWrite(began); sleep(ctx, 250*time.Millisecond) {
		h := r.history()
		s := h.samples[len(h.samples)-1].status
		if s.Primary != "" {
			r.endExclusions(ctx)
		}
		if next := cmp.Or(s.Writes.Command, s.Writes.Remedy); next != advice {
			advice, printedSince = next, time.Now()
		}
		if advice != "" && time.Since(printedSince) > reactionTime && attempts[advice] < maxAttempts {
			attempts[advice]++
			if r.followRemedy(ctx, s) && time.Until(deadline) < remedyTime {
				deadline = time.Now().Add(remedyTime)
			}
			printedSince = time.Now()
			continue
		}
		if time.Since(began) < truthTime && ctx.Err() == nil {
			continue
		}
		if why := r.whyNoWrites(ctx); why != "" {
			r.note("no writes are expected: %s", why)
			return
		}
		// The operator still reads a remedy that appeared just before the deadline.
		isReading := advice != "" && attempts[advice] == 0 && printedSince.Before(deadline)
		if time.Now().After(deadline) && !isReading {
			r.reportNoProgress(ctx, h, s, began)
			return
		}
		sleep(ctx, time.Second)
	}
}

// countProgress notes that the check of progress has applied, unless no writes were expected.
func (r *run) countProgress() {
	if r.clientsWrite(time.Time{}) || r.hasNoProgress() {
		r.apply(Progress)
	}
}

// reportNoProgress reports that writes have not returned since a time.
func (r *run) reportNoProgress(ctx context.Context, h *history, s status, began time.Time) {
	rule := "no remedy"
	if s.Writes.Command+s.Writes.LastResort != "" {
		rule = "remedy does not work"
	}
	if !r.hasNoProgress() {
		r.report(Violation{Progress, rule, fmt.Sprintf("writes did not return within %.0f s (%s). The status said: %s",
			time.Since(began).Seconds(), h.lastError(write, -1, h.end), s.summary()), true})
	}
	r.note("%s", r.cli(ctx, commandTimeout, "status"))
}

// healthyNodes returns the nodes whose sidecar and proxy have no fault.
func (r *run) healthyNodes() (list []int) {
	for i := range r.sidecars {
		if !r.has(r.sidecars[i], unusable|hitsClients) && !r.has(r.proxyComponents[i], unusable) {
			list = append(list, i)
		}
	}
	return list
}

// clientsWrite reports whether each healthy node has just had several writes that were sent after a
// time.
func (r *run) clientsWrite(since time.Time) bool {
	h, nodes := r.history(), r.healthyNodes()
	for _, node := range nodes {
		recent := slices.DeleteFunc(h.between(write, node, h.end.Add(-longestPause), h.end), func(o operation) bool {
			return o.err != "" || o.sent.Before(since)
		})
		if len(recent) < 3 {
			return false
		}
	}
	return len(nodes) > 0
}

// whyNoWrites returns why writes cannot be expected in the present state; empty if they can.
func (r *run) whyNoWrites(ctx context.Context) string {
	voters := slices.DeleteFunc(slices.Clone(r.sidecars), func(c *component) bool {
		return r.has(c, unusable|hitsClients)
	})
	switch {
	case ctx.Err() != nil:
		return "the run has ended"
	case len(r.healthyNodes()) == 0 || 2*len(voters) <= len(r.sidecars):
		return "too few nodes are healthy"
	case r.has(nil, blocksRemora) || r.has(r.primary(), blocksPrimary):
		return "an administrator prevents them"
	}
	return r.whyServersCannotCommit(ctx)
}

func (r *run) whyServersCannotCommit(ctx context.Context) string {
	usable, complete, isCut := 0, 0, false
	h := r.history()
	for _, c := range r.servers {
		if r.has(c, unusable) {
			continue
		}
		if rows, err := readRows(ctx, c); err == nil {
			usable++
			isCut = isCut || r.isCutFromPrimary(c)
			if len(h.lostRows(rows)) == 0 {
				complete++
			}
		}
	}
	switch {
	case usable == 0:
		return "no server is reachable"
	case complete == 0 && r.env.SemiSync:
		return "no reachable server has all acknowledged rows"
	case r.env.SemiSync && usable < r.env.serversForCommit():
		return "too few reachable servers can acknowledge"
	case r.env.SemiSync && usable == r.env.serversForCommit() && isCut && !r.has(r.primary(), unusable):
		return "a commit needs all remaining servers, and they cannot reach each other"
	}
	return ""
}

func (r *run) isCutFromPrimary(c *component) bool {
	return slices.ContainsFunc(r.inForce(), func(e *episode) bool {
		return e.target == c && e.step.Action == "cut-from-primary"
	})
}

var waitCount = regexp.MustCompile(`wait_count: (\d)`)

// serversForCommit returns how many servers a commit needs under semi-sync.
func (e Environment) serversForCommit() int {
	if m := waitCount.FindStringSubmatch(e.Policy); m != nil {
		return 1 + int(m[1][0]-'0')
	}
	return 2
}

// replicasNeeded returns how many replicas must be healthy for a commit. The end of a chain does
// not acknowledge.
func (e Environment) replicasNeeded() int {
	switch {
	case !e.SemiSync && !e.OwnSemiSync:
		return 0
	case e.Chain:
		return e.serversForCommit()
	}
	return e.serversForCommit() - 1
}

// awaitAgreement continues the run while the status seems to disagree with the clients, so that the
// check of truth gets a full period.
func (r *run) awaitAgreement(ctx context.Context) {
	for began := time.Now(); time.Since(began) < truthTime+longestPause; {
		h := r.history()
		if len(h.disagreements(h.end, min(3*time.Second, h.end.Sub(h.start)))) == 0 || !sleep(ctx, time.Second) {
			return
		}
	}
}

// The commands that the status prints, apart from Remora's own.
var (
	sqlRemedy      = regexp.MustCompile(`^(?:mysql|mariadb) -h (\S+) -P (\d+) -e '(.*)'$`)
	sqlInWords     = regexp.MustCompile("run `([A-Z; ]+|SET GLOBAL server_id=\\d+)` on (\\S+):(\\d+)")
	restartInWords = regexp.MustCompile(`ProxySQL on (node\d) is not responding. Stop or restart`)
	serviceRemedy  = regexp.MustCompile(`^ssh (\S+) systemctl (?:start|restart) (remora|proxysql)$`)
)

// commandInWords returns the command for an instruction that is exact, but printed as a sentence.
func commandInWords(action string) string {
	if m := sqlInWords.FindStringSubmatch(action); m != nil {
		return fmt.Sprintf("mysql -h %s -P %s -e '%s'", m[2], m[3], m[1])
	}
	if m := restartInWords.FindStringSubmatch(action); m != nil {
		return "ssh " + m[1] + " systemctl restart proxysql"
	}
	return ""
}

// followRemedy runs the command that the status prints. If there is none, or it fails, the operator
// reads the findings. It reports whether a command was run.
func (r *run) followRemedy(ctx context.Context, s status) bool {
	line := cmp.Or(s.Writes.Command, s.Writes.LastResort, commandInWords(s.Writes.Remedy))
	if strings.Contains(s.Writes.Remedy, "docs/reference/proxysql.md#conflicts") {
		r.note("following docs/reference/proxysql.md#conflicts")
		for _, node := range r.healthyNodes() {
			_ = admin(ctx, r.proxies[node], "SET admin-cluster_mysql_servers_diffs_before_sync=0",
				"LOAD ADMIN VARIABLES TO RUNTIME") // the check of progress shows whether it has helped
		}
		return true
	}
	if strings.Contains(s.Writes.Remedy, "ALTER USER ... IDENTIFIED WITH") {
		r.note("changing the authentication plugin of the application")
		return execute(ctx, r.primary(), fmt.Sprintf("ALTER USER %s@`%%` IDENTIFIED WITH caching_sha2_password BY '%s'",
			lab.AppUser.Name, lab.AppUser.Password)) == nil
	}
	if m := binlogRemedy.FindStringSubmatch(s.Writes.Remedy); m != nil && r.serverAt(m[1]) != nil {
		r.note("restarting %s with a binary log", m[1])
		return r.perform(ctx, Step{Action: "restart-with", Text: "--log-bin=binlog"}, r.serverAt(m[1])) == nil
	}
	if r.followFleetRemedy(ctx, s) {
		return true
	}
	if line == "" {
		return r.followFindings(ctx, s)
	}
	for line := range strings.SplitSeq(line, " && ") {
		if err := r.runRemedy(ctx, line, s.Writes.Remedy); err != nil {
			r.note("the remedy failed: %v", err)
			r.followFindings(ctx, s)
			break
		}
	}
	return true
}

func (r *run) runRemedy(ctx context.Context, line, advice string) error {
	if args, found := strings.CutPrefix(line, "remora "); found {
		for arg := range strings.FieldsSeq(args) {
			r.noteOperator(r.serverAt(arg))
		}
		return r.runAdvisedCommand(ctx, strings.Fields(args), advice)
	}
	r.note("$ %s", line)
	if m := sqlRemedy.FindStringSubmatch(line); m != nil {
		c := r.serverAt(m[1] + ":" + m[2])
		if c == nil || r.has(c, unusable) {
			return errors.New("the server cannot be reached")
		}
		r.noteOperator(c)
		return execute(ctx, c, strings.Split(m[3], ";")...)
	}
	m := serviceRemedy.FindStringSubmatch(line)
	i := slices.IndexFunc(r.sidecars, func(c *component) bool { return m != nil && c.Name == m[1] })
	if i < 0 || r.has(r.sidecars[i], hitsClients) {
		return errors.New("the command is not known, or its host cannot be reached")
	}
	c := map[string]*component{"remora": r.sidecars[i], "proxysql": r.proxyComponents[i]}[m[2]]
	r.endAll(ctx, slices.DeleteFunc(r.inForce(), func(e *episode) bool {
		return e.target != c || e.effect&exclusive == 0 || actions[e.step.Action].needs&disks != 0
	}))
	if strings.Contains(line, " restart ") {
		return r.perform(ctx, Step{Action: "restart"}, c)
	}
	return nil
}

// noteOperator records that the operator changes a server, so that nobody blames Remora for that.
func (r *run) noteOperator(c *component) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); c != nil {
		r.episodes = append(r.episodes, &episode{step: Step{Action: "follow-advice"}, target: c, effect: changesReplication,
			begin: now, end: now})
	}
}

// runAdvisedCommand runs a command of Remora and confirms its question. A command that replaces
// data must not destroy the last copy of a row, unless it has --allow-data-loss and the advice
// asks for a backup first. After a dry run that passes, the real one follows.
func (r *run) runAdvisedCommand(ctx context.Context, args []string, advice string) error {
	if i := slices.Index(args, "--dry-run"); i >= 0 {
		if out := r.remora(ctx, args...); out.code != 0 {
			return errors.New("its dry run was refused")
		}
		args = slices.Delete(args, i, i+1)
	}
	if args[0] == "failover" || args[0] == "rejoin" || slices.Contains(args, "--force") {
		args = append(args, "--yes")
		defer r.end(ctx, r.beginCommand(args))
	}
	hasBackup := slices.Contains(args, "--allow-data-loss") && strings.Contains(strings.ToLower(advice), "back up") &&
		slices.ContainsFunc(args, func(a string) bool { return r.serverAt(a) != nil && strings.Contains(advice, a) })
	if args[0] == "rejoin" && !hasBackup {
		defer r.guardLastCopies(ctx, args)()
	}
	if out := r.remora(ctx, args...); out.code != 0 {
		return fmt.Errorf("exit code %d", out.code)
	}
	return nil
}

// beginCommand starts the episode of a command that disturbs a server. Only a rejoin is limited to
// the server that it names.
func (r *run) beginCommand(args []string) *episode {
	e := r.beginEffect(disturbs | changesReplication)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := slices.IndexFunc(args, func(arg string) bool { return r.serverAt(arg) != nil }); n >= 0 &&
		args[0] == "rejoin" {
		e.target = r.serverAt(args[n])
	}
	return e
}

var binlogRemedy = regexp.MustCompile(`enable log_bin and log_replica_updates on (\S+), and restart`)

// rejoinAdvice are the options of `remora rejoin`, and the words with which findings advise them.
var rejoinAdvice = []struct {
	option string
	words  *regexp.Regexp
}{
	{"--discard", regexp.MustCompile(`--discard|#a-diverged-server`)},
	{"--clone", regexp.MustCompile(`(?i)\bcloned?\b|by cloning|replace all data|#a-diverged-server`)},
	{"--clone --allow-data-loss", regexp.MustCompile(`(--clone|repeat the command with) --allow-data-loss`)},
}

// followFindings runs `remora rejoin` for each reachable replica for which a finding advises it. It
// reports whether it ran a command.
func (r *run) followFindings(ctx context.Context, s status) (didRun bool) {
	done := map[*component]bool{r.primary(): true}
	for _, f := range s.Findings {
		targets := []*component{r.serverAt(f.Instance)}
		if strings.Contains(strings.ToLower(f.Remedy), "clone each replica") {
			targets = r.servers
		}
		for _, c := range targets {
			for _, advice := range rejoinAdvice {
				if c != nil && !done[c] && !r.has(c, unusable) && advice.words.MatchString(f.Message+" "+f.Remedy) {
					args := append([]string{"rejoin", "main", addr(c)}, strings.Fields(advice.option)...)
					r.note("following the advice of %s: %s. %s", f.Code, f.Message, f.Remedy)
					done[c], didRun = r.runAdvisedCommand(ctx, args, f.Remedy) == nil, true
				}
			}
		}
	}
	return didRun
}

// advisesRejoin reports whether a finding of a server advises `remora rejoin`.
func (r *run) advisesRejoin(s status, c *component) bool {
	for _, f := range s.Findings {
		for _, advice := range rejoinAdvice {
			if r.serverAt(f.Instance) == c && advice.words.MatchString(f.Message+" "+f.Remedy) {
				return true
			}
		}
	}
	return false
}

func expectRemedy(ctx context.Context, r *run, c call) (undo, error) {
	// awaitProgress gives up early after a loss of rows, but each round follows a remedy.
	for began := time.Now(); !r.clientsWrite(began) && time.Since(began) < progressTime && ctx.Err() == nil; {
		r.awaitProgress(ctx)
	}
	return expectWrites(ctx, r, c)
}

func followAdvice(ctx context.Context, r *run, _ call) (undo, error) {
	r.followFindings(ctx, r.sample(ctx))
	return nil, nil
}

// cloneCommand is `clone.command` for MariaDB. It asks serveClones through files, because only the
// lab can start a server.
func (s *site) cloneCommand() string {
	return fmt.Sprintf("cd %s && echo {donor} {instance} >clone.new && mv clone.new clone.request && "+
		"until test -e clone.result; do sleep 0.2; done && mv clone.result clone.old && grep -q ok clone.old", s.lab.Dir())
}

func (r *run) serveClones(ctx context.Context) {
	file := func(suffix string) string { return filepath.Join(r.lab.Dir(), "clone."+suffix) }
	for sleep(ctx, 200*time.Millisecond) {
		request, err := os.ReadFile(file("request"))
		if err != nil {
			continue
		}
		donor, target, _ := strings.Cut(strings.TrimSpace(string(request)), " ")
		result := "ok"
		if err := errors.Join(os.Remove(file("request")), r.clone(ctx, r.serverAt(donor), r.serverAt(target))); err != nil {
			r.note("the clone failed: %v", err)
			result = "failed"
		}
		if err := errors.Join(os.WriteFile(file("new"), []byte(result), 0o600),
			os.Rename(file("new"), file("result"))); err != nil {
			r.note("the clone has no result: %v", err)
		}
	}
}

// clone does what the example in docs/how-to/incidents.md does, with a snapshot instead of
// mariabackup.
func (r *run) clone(ctx context.Context, donor, target *component) error {
	if donor == nil || target == nil || r.has(donor, unusable) || r.has(target, unusable) {
		return errors.New("a server cannot be reached")
	}
	defer r.end(ctx, r.begin(Step{Action: "restart"}, target))
	if err := errors.Join(target.Kill(), target.db.CopyFrom(ctx, donor.db)); err != nil {
		return err
	}
	r.start(ctx, target.Process)
	return execute(ctx, target, "STOP ALL SLAVES", "RESET SLAVE ALL", "SET @position=@@gtid_binlog_pos", "RESET MASTER",
		"SET GLOBAL gtid_slave_pos=@position")
}
