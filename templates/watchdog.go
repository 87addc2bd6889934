package templates

import (
	"fmt"
	"time"
)

// watchdog ends a session with Consul if there is no answer, or no newer data although a newer
// route is committed. So it notices a frozen agent before the blocking query does.
type watchdog struct {
	r       *Runner
	state   State           // the last state of the session
	news    <-chan struct{} // closed by the next Switch
	retry   *time.Timer     // fires when a failed attempt must be repeated
	overdue *time.Timer     // fires when an answer or newer data is overdue
	late    bool            // overdue is running for newer data
}

func (r *Runner) watchdog() *watchdog {
	_, news := r.known()
	w := &watchdog{r: r, state: Waiting, news: news, retry: time.NewTimer(r.cfg.Retry),
		overdue: time.NewTimer(r.answerTimeout())}
	w.retry.Stop()
	return w
}

func (w *watchdog) stop() {
	w.retry.Stop()
	w.overdue.Stop()
}

// answerTimeout is how long a session waits for its first answer. That is enough to try each agent.
func (r *Runner) answerTimeout() time.Duration {
	return max(2*r.cfg.Retry, time.Duration(len(r.cfg.Consul.Addresses))*r.cfg.Consul.Timeout+time.Second)
}

// onState handles a new state of the session.
func (w *watchdog) onState(s State) {
	w.state = s
	switch s {
	case Rendered, NoData:
		w.retry.Stop()
		w.updateDeadline()
	default:
		w.retry.Reset(w.r.cfg.Retry)
		w.overdue.Stop()
		w.late = false
	}
	if s == RouteMismatch {
		w.news = *w.r.checked.Load() // changes since the check must start a new session
	}
}

// onSwitch handles a Switch. It reports whether a new session must start.
func (w *watchdog) onSwitch() bool {
	_, w.news = w.r.known()
	if w.state == RouteMismatch || (w.state == Rendered && w.r.hasUncommitted()) {
		return true
	}
	w.updateDeadline()
	return false
}

// updateDeadline starts or stops the time limit for newer data.
func (w *watchdog) updateDeadline() {
	behind := w.state != Waiting && w.r.behind() != ""
	if w.state == Waiting { // the time limit for the first answer is running
		return
	}
	switch {
	case !behind:
		w.overdue.Stop()
		w.late = false
	case !w.late:
		w.overdue.Reset(w.r.cfg.Retry)
		w.late = true
	}
}

// onOverdue reports whether the session must end because the time limit has expired.
func (w *watchdog) onOverdue() bool {
	if w.r.busy.Load() { // a check or reload is running, so Consul has answered
		w.overdue.Reset(w.r.cfg.Retry)
		return false
	}
	behind := w.r.behind()
	switch {
	case w.state == Waiting:
		w.r.reportNoAnswer(fmt.Sprintf("either Consul has not responded for %v, or a key that the template needs is missing",
			w.r.answerTimeout()))
	case behind == "":
		w.late = false
		return false
	case w.state == Rendered:
		w.r.fail(NoConsul, fmt.Errorf("%s. Consul has sent no update for %v; the old file was kept", behind,
			w.r.cfg.Retry))
	}
	return true
}

// reportNoAnswer reports in the status that Consul does not answer.
func (r *Runner) reportNoAnswer(cause string) {
	text := cause + "; the old file was kept"
	if behind := r.behind(); behind != "" {
		text += "; " + behind
	}
	r.fail(NoConsul, fmt.Errorf("%s", text))
}
