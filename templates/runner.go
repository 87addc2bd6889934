package templates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/consul-template/config"
	"github.com/hashicorp/consul-template/manager"
	"github.com/hashicorp/consul-template/renderer"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/async"
)

// The delays between two attempts to reach Consul.
const (
	firstDelay = 100 * time.Millisecond
	lastDelay  = 2 * time.Second
)

// anonymous is the token for anonymous access. Without any token, Consul's API would use that of
// the environment.
const anonymous = "anonymous"

// Runner updates one file.
type Runner struct {
	cfg Config
	dry io.Writer // dry run: print the file and change nothing

	socket     sync.Mutex                      // held during a switch through the socket
	secret     atomic.Pointer[string]          // the current token
	busy       atomic.Bool                     // a new file is being checked, written or loaded
	checked    atomic.Pointer[<-chan struct{}] // the value of news at the last check of a file
	agent      atomic.Int32                    // the index of the agent of Consul that is asked first
	unverified unverifiedReload
	addresses  map[string][]string // of the servers in the file, by host; nil: the name had none

	mu        sync.Mutex
	status    Status
	committed map[string]Assignment
	switched  map[string]switched
	// reloadTimer fires when a postponed reload may run. Once postpones none.
	reloadTimer         *time.Timer
	isReloadDue, isOnce bool

	fenced map[string]bool // clusters that are fenced until the next Switch
	news   chan struct{}   // closed and replaced when committed changes

	reporting sync.Mutex
}

// New creates a Runner. It does not read any file yet.
func New(cfg Config) (*Runner, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	r := &Runner{cfg: cfg.withDefaults(), committed: map[string]Assignment{}, fenced: map[string]bool{},
		switched: map[string]switched{},
		news:     make(chan struct{})}
	r.reloadTimer = time.NewTimer(waitLimit)
	r.reloadTimer.Stop()
	dest, err := filepath.Abs(cfg.Destination)
	if err != nil {
		return nil, fmt.Errorf("templates: destination %q: %w", cfg.Destination, err)
	}
	r.cfg.Destination = dest
	r.secret.Store(new(string))
	r.status = Status{Destination: dest, State: Waiting, Message: "Consul has not responded yet"}
	return r, nil
}

// Status returns the current state.
func (r *Runner) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// Run updates the file until ctx ends. It continues after all errors.
func (r *Runner) Run(ctx context.Context) {
	for delay := firstDelay; ctx.Err() == nil; {
		switch r.session(ctx, false) {
		case unreachable:
			delay = min(delay*2, lastDelay)
		case answered, noAnswer:
			delay = firstDelay
		case routeChanged:
			delay = firstDelay
			continue
		case done:
			return
		}
		async.Sleep(ctx, delay)
	}
}

// Once renders the file once. It waits for Consul until ctx ends, and returns every other error
// immediately.
func (r *Runner) Once(ctx context.Context) error {
	r.isOnce = true
	for ctx.Err() == nil {
		if end := r.session(ctx, true); end != noAnswer && end != unreachable {
			break
		}
		async.Sleep(ctx, firstDelay)
	}
	if s := r.Status(); s.State != Rendered {
		err := fmt.Errorf("%s: %s", s.Destination, s.Message)
		if s.Output != "" {
			err = fmt.Errorf("%w\n%s", err, s.Output)
		}
		return err
	}
	return nil
}

// outcome describes how a session with Consul has ended.
type outcome int

const (
	unreachable  outcome = iota // failed before Consul answered
	answered                    // failed later, or the next attempt is due
	noAnswer                    // Consul did not answer in time
	routeChanged                // the committed route has changed, or a reload is due: start the next session at once
	done                        // finished
)

// session runs consul-template until the first error of Consul. After an error it must not
// continue: it would wait for an index that a Consul with a new store may never reach, or may
// already have passed.
func (r *Runner) session(ctx context.Context, once bool) (end outcome) {
	relay, err := r.startRelay()
	if err != nil {
		r.fail(BadTemplate, err)
		return r.pause(ctx, once)
	}
	defer relay.close()
	m, err := r.manager(ctx, relay.address)
	if err != nil {
		r.fail(BadTemplate, err)
		return r.pause(ctx, once)
	}
	defer r.start(m)()
	w := r.watchdog()
	defer w.stop()
	names := time.NewTicker(namesEvery)
	defer names.Stop()
	for {
		select {
		case <-ctx.Done():
			return done
		case err := <-m.ErrCh:
			r.fail(BadTemplate, err)
			return end
		case err := <-m.ServerErrCh:
			r.reportNoAnswer(err.Error())
			return end
		case <-m.RenderEventCh():
			s := r.observe(m)
			if s == Waiting {
				continue
			}
			if once && s != NoData {
				return done
			}
			if r.followNames(ctx) {
				return routeChanged
			}
			w.onState(s)
			end = answered
		case <-names.C:
			if r.followNames(ctx) {
				return routeChanged
			}
		case <-w.news:
			if w.onSwitch() {
				return routeChanged
			}
		case <-w.overdue.C:
			if w.onOverdue() {
				return noAnswer
			}
		case <-r.reloadTimer.C:
			return routeChanged
		case <-w.retry.C:
			return end
		}
	}
}

// start starts a consul-template runner. The returned function stops it and waits for its end.
func (r *Runner) start(m *manager.Runner) (stop func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		m.Start()
	}()
	return func() {
		m.StopImmediately()
		for {
			select {
			case err := <-m.ErrCh: // it can end only after its errors were received
				r.logEnd(err)
			case err := <-m.ServerErrCh:
				r.logEnd(err)
			case <-ended:
				return
			}
		}
	}
}

func (r *Runner) logEnd(err error) {
	r.cfg.Log.Debug("consul-template ended", "error", redact(err.Error(), r.token()))
}

// pause waits until the next attempt is due.
func (r *Runner) pause(ctx context.Context, once bool) outcome {
	if once || !async.Sleep(ctx, r.cfg.Retry) {
		return done
	}
	return answered
}

// observe returns the state after the last event of consul-template.
func (r *Runner) observe(m *manager.Runner) State {
	state := Waiting
	for _, e := range m.RenderEvents() {
		var f *failure
		switch {
		case errors.As(e.Error, &f):
			state = f.state
			r.set(Status{State: f.state, Message: f.Error(), Output: f.output})
		case e.Error != nil:
			state = BadTemplate
			r.fail(state, fmt.Errorf("the template failed: %w; the old file was kept", e.Error))
		case e.WouldRender:
			state = Rendered
			r.set(Status{State: state, Message: "the file matches Consul", File: Assignments(e.Contents)})
		case e.UnwatchedDeps.Len() == 0 && e.MissingDeps.Len() > 0:
			state = NoData
			r.fail(state, fmt.Errorf("Consul returned no data for %s. Either a key is missing, or the token cannot "+
				"read it; the old file was kept",
				e.MissingDeps))
		}
	}
	return state
}

// render is called by consul-template with the new content of the file.
func (r *Runner) render(ctx context.Context, contents []byte) error {
	r.busy.Store(true)
	defer r.busy.Store(false)
	if why := r.hold(ctx, Assignments(contents)); why != "" {
		return &failure{state: RouteMismatch, err: fmt.Errorf("the update was skipped and the old file was kept: %s", why)}
	}
	if r.dry != nil {
		return r.renderDry(ctx, contents)
	}
	return r.place(ctx, contents)
}

func (r *Runner) fail(state State, err error) {
	r.set(Status{State: state, Message: err.Error()})
}

// set stores a new status and logs it if it has changed.
func (r *Runner) set(s Status) {
	r.reporting.Lock()
	defer r.reporting.Unlock()
	r.mu.Lock()
	s.Destination = r.cfg.Destination
	s.Message, s.Output = phrase.Clip(redact(s.Message, r.token()), sentenceLimit), redact(s.Output, r.token())
	if s.State != Rendered {
		s.File = r.status.File
	}
	changed := !s.same(r.status)
	if changed {
		r.status = s
	}
	r.mu.Unlock()
	if !changed {
		return
	}
	if s.Good() {
		r.cfg.Log.Info("template state changed", "file", s.Destination, "state", s.State)
	} else {
		r.cfg.Log.Warn("template state changed", "file", s.Destination, "state", s.State, "error", s.Message,
			"output", s.Output)
	}
}

func (r *Runner) token() string { return *r.secret.Load() }

// managerLock protects package variables of consul-template, which each new runner changes.
var managerLock sync.Mutex

// manager creates a consul-template runner that connects to a relay.
func (r *Runner) manager(ctx context.Context, relay string) (*manager.Runner, error) {
	text, err := Load(r.cfg.Source)
	if err != nil {
		return nil, err
	}
	secret, err := r.cfg.Consul.secret()
	if err != nil {
		return nil, err
	}
	r.secret.Store(&secret)
	managerLock.Lock()
	defer managerLock.Unlock()
	tap.install(r.cfg.Log, secret)
	m, err := manager.NewRunner(r.settings(text, relay, func(in *renderer.RenderInput) (*renderer.RenderResult, error) {
		if err := r.render(ctx, in.Contents); err != nil {
			return nil, err
		}
		return &renderer.RenderResult{WouldRender: true, DidRender: true, Contents: in.Contents}, nil
	}), false)
	if err != nil {
		return nil, err
	}
	m.Env = map[string]string{"REMORA_CONSUL_PREFIX": r.cfg.Prefix}
	if r.cfg.Socket != "" { // without it, a waiting connection would never learn the new writer
		m.Env["REMORA_HAPROXY_WAIT"] = "true"
	}
	maps.Copy(m.Env, r.cfg.Env)
	return m, nil
}

// settings returns the configuration of consul-template. It sets all values explicitly, because
// consul-template would take missing ones from the environment, also for services that Remora does
// not use.
func (r *Runner) settings(text, relay string, render renderer.Renderer) *config.Config {
	c := config.DefaultConfig()
	c.Templates = &config.TemplateConfigs{{
		Contents: &text, Destination: &r.cfg.Destination, ErrFatal: config.Bool(false),
		// These functions could change other files, also in a dry run, or start programs without a time
		// limit.
		FunctionDenylist: []string{"plugin", "writeToFile"},
	}}
	c.RendererFunc = render
	c.MaxStale = config.TimeDuration(0) // read only from Consul's leader, because a disconnected server has old data
	c.Consul.Address, c.Consul.Token, c.Consul.TokenFile = &relay, config.String(anonymous), config.String("")
	c.Consul.SSL = &config.SSLConfig{Enabled: config.Bool(false)}
	c.Vault.Address, c.Vault.Token, c.Vault.RenewToken = config.String(""), config.String(""), config.Bool(false)
	c.Nomad.Address = config.String("")
	c.Finalize()
	return c
}
