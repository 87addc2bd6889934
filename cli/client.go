package cli

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	defaultPort = "3030"
	defaultNode = "127.0.0.1:" + defaultPort
	// defaultTimeout is how long to wait for the answer of one sidecar.
	defaultTimeout = 5 * time.Second
)

// fleet contains the sidecars to which a command can send its request, in the order in which it
// tries them.
type fleet struct {
	nodes     []string
	token     string
	transport http.RoundTripper
	scheme    string        // for addresses without one
	timeout   time.Duration // for the answer of one sidecar
	advice    string        // what to do if no sidecar answers; empty: it depends on the errors
}

// fleet finds the sidecars and the token in the options, the environment, the configuration and the
// defaults, in this order.
func (a *app) fleet() (*fleet, error) {
	f := &fleet{transport: a.transport, timeout: a.flags.timeout}
	if f.timeout <= 0 {
		return nil, fmt.Errorf("invalid --timeout %s: use a duration such as 5s", f.timeout)
	}
	file := a.configFile()
	var cfg clientConfig
	if file != "" {
		var err error
		if cfg, err = a.readClientConfig(file); err != nil {
			return nil, err
		}
	}
	f.nodes = a.flags.nodes
	if len(f.nodes) == 0 {
		f.nodes = strings.Split(a.getenv("REMORA_NODES"), ",")
	}
	f.nodes = addresses(f.nodes)
	if len(f.nodes) == 0 {
		f.nodes = addresses(cfg.addresses())
	}
	if len(f.nodes) == 0 {
		f.nodes = []string{defaultNode}
		if file == "" {
			f.advice = a.unreadableConfig()
		}
	}
	if err := a.secure(f, cfg); err != nil {
		return nil, err
	}
	var err error
	f.token, err = a.token(cfg)
	if err != nil &&
		(!cfg.authenticatesItself() || a.getenv("REMORA_CA") != "" || a.flags.tokenFile != "") {
		return nil, err
	}
	return f, nil
}

// secure sets up HTTPS, if the fleet uses it. With the secret or the certificates in the
// configuration, the command verifies the sidecars, and they authenticate the command. Users who
// cannot read these files need REMORA_CA and a token.
func (a *app) secure(f *fleet, cfg clientConfig) error {
	place, advice := "with "+a.configFile(), "run the command as a user who can read the secret and the certificates. "+
		"Alternatively, set REMORA_TOKEN to an API token, and set REMORA_CA to a file that contains the output of `remora "+
		"secret ca`"
	s, err := (&config.Config{Node: cfg.Node, Nodes: cfg.Nodes, Secret: cfg.Secret, TLS: cfg.TLS,
		AcceptOld: cfg.AcceptOld}).Access()
	if ca := cmp.Or(a.getenv("REMORA_CA"), cfg.Agent.CA); ca != "" {
		s, err = access.Settings{Members: s.Members, Method: access.Method{Files: access.Files{CA: ca}}}, nil
		place, advice = "with REMORA_CA", "set REMORA_CA to a file that contains the output of `remora secret ca`"
	}
	var members *access.Fleet
	if err == nil {
		members, err = access.New(s, slog.New(slog.NewTextHandler(a.err, nil)))
	}
	if err != nil {
		return fmt.Errorf("cannot set up TLS %s: %w\n%s", place, secretError(err), advice)
	}
	if members.Encrypted() {
		f.scheme = "https://"
	}
	if a.transport == nil {
		// With a timeout, the first address of a name leaves time for the others.
		f.transport = members.Transport((&net.Dialer{Timeout: f.timeout}).DialContext)
	}
	return nil
}

func (a *app) configFile() string {
	if file := cmp.Or(a.flags.config, a.getenv("REMORA_CONFIG")); file != "" {
		return file
	}
	if f, err := os.Open(a.defaultConfig); err == nil {
		_ = f.Close()
		return a.defaultConfig
	}
	return ""
}

// token reads the API token. Errors never contain it.
func (a *app) token(cfg clientConfig) (string, error) {
	if a.flags.tokenFile != "" {
		token, err := config.Secret{File: a.flags.tokenFile}.Read()
		if err != nil {
			return "", fmt.Errorf("cannot read the API token from --token-file: %w", err)
		}
		return strings.TrimSpace(textfile.Decode([]byte(token))), nil // HTTP keeps no spaces around a token
	}
	if token := a.getenv("REMORA_TOKEN"); token != "" {
		return token, nil
	}
	token, err := cfg.API.Token.Read()
	if err != nil {
		err = fmt.Errorf("cannot read api.token from %s: %w\n"+
			"use --token-file or REMORA_TOKEN instead", a.configFile(),
			secretError(err))
		return "", withAdvice(err, a.configFile(), a.secretsError)
	}
	return token, nil
}

// clientConfig is the part of a sidecar's configuration that the other commands need. Loading it
// does not read the files with the passwords, so that users without access to them can run these
// commands.
type clientConfig struct {
	Node     string            `yaml:"node"`
	Nodes    []config.Node     `yaml:"nodes"`
	Join     []string          `yaml:"join"`
	Agent    config.Agent      `yaml:"agent"`
	Commands map[string]string `yaml:"commands"`
	Secret   config.Secret     `yaml:"secret"`
	TLS      access.Files      `yaml:"tls"`
	API      config.API        `yaml:"api"`

	AcceptOld config.AcceptOld `yaml:"accept_old"`
}

// readConfigText reads a configuration and the secrets beside it. If the file is invalid, it
// returns the one with which the sidecar runs.
func (a *app) readConfigText(file string) (*config.Content, error) {
	a.secretsError = loadSecrets(file)
	content, invalid, err := config.ReadForClients(file)
	if invalid != nil && !a.hasWarned {
		if errors.Is(invalid, config.ErrForeignCopy) {
			a.warn("%s is invalid; to use the last valid configuration, run this command as the sidecar's user, for "+
				"example with `sudo -u remora`", file)
		} else {
			a.warn("%s is invalid, so this command uses the last valid configuration; to see the errors, run "+
				"`remora config check`", file)
		}
	}
	a.hasWarned = invalid != nil
	return content, err
}

func (a *app) readClientConfig(file string) (cfg clientConfig, err error) {
	content, err := a.readConfigText(file)
	if err != nil {
		return cfg, fmt.Errorf("cannot read the node addresses from the configuration: %w\n"+
			"use `--node HOST:PORT` or REMORA_NODES instead", err)
	}
	if err := content.Decode(&cfg); err != nil {
		return cfg, fmt.Errorf("cannot read the node addresses from %s: %w\n"+
			"run `remora config check %s`", file, err, file)
	}
	if err := cmp.Or(cfg.Secret.CheckFile(), cfg.API.Token.CheckFile()); err != nil {
		a.warn("%v, which counts as part of the secret; run `remora config check`", err)
	}
	return cfg, nil
}

// addresses lists the API addresses of the nodes, the local one first.
func (c clientConfig) addresses() []string {
	list := []string{}
	for _, n := range c.Nodes {
		if n.Name == c.Node {
			list = slices.Insert(list, 0, n.API)
			continue
		}
		list = append(list, n.API)
	}
	return append(list, c.Join...)
}

// addresses adds the default port to hosts without one.
func addresses(list []string) []string {
	var out []string
	for _, n := range list {
		n = strings.TrimSpace(n)
		if n == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(n); err != nil && !strings.Contains(n, "://") {
			n = net.JoinHostPort(strings.Trim(n, "[]"), defaultPort)
		}
		out = append(out, n)
	}
	return out
}

// attempt is a failed request to one sidecar.
type attempt struct {
	node string
	err  error
}

// unansweredError reports that no sidecar gave a final answer.
type unansweredError struct {
	what     string
	attempts []attempt
	advice   string // what to do; empty: it depends on the attempts
}

// next returns the advice for the operator.
func (e *unansweredError) next() string {
	if e.advice != "" {
		return e.advice
	}
	for _, t := range e.attempts {
		if _, ok := errors.AsType[x509.UnknownAuthorityError](t.err); ok {
			return "a sidecar uses a different secret or CA: run `remora secret ca` on that sidecar's host, save the " +
				"output to a file on this host, and set REMORA_CA to that file"
		}
		if isHalted(t.err) {
			return "run `remora config check` on that node, and see docs/on-call/emergency.md#a-node-cannot-read-its-data"
		}
		if _, ok := errors.AsType[*api.Error](t.err); ok {
			return "the sidecars may be electing a leader: try again, or run `remora status`"
		}
	}
	if slices.ContainsFunc(e.attempts, func(t attempt) bool { return errors.Is(t.err, context.DeadlineExceeded) }) {
		return "a sidecar may be busy, frozen or cut off: try again with a longer --timeout, or run `remora status " +
			"--without-leader`"
	}
	return "start a sidecar at one of these addresses, or choose another address with --node or REMORA_NODES\n" +
		"if the sidecars are down, run `remora status --without-leader` and see docs/on-call/emergency.md"
}

func (e *unansweredError) Error() string {
	if slices.ContainsFunc(e.attempts, func(t attempt) bool { return errors.Is(t.err, context.Canceled) }) {
		return e.what + ": the command was interrupted before a sidecar had answered"
	}
	var b strings.Builder
	outcome := "responded"
	if slices.ContainsFunc(e.attempts, func(t attempt) bool { return errors.As(t.err, new(*api.Error)) }) {
		outcome = "could complete the request"
	}
	fmt.Fprintf(&b, "%s: no sidecar %s:", e.what, outcome)
	for _, t := range e.attempts {
		fmt.Fprintf(&b, "\n- %s: %s", t.node, strings.TrimPrefix(t.why(), t.node+": "))
	}
	b.WriteString("\n" + e.next())
	return b.String()
}

// note saves the last error of a sidecar. doubt is true if the sidecar may have received the
// request.
func (e *unansweredError) note(node string, err error) (doubt bool) {
	doubt = mayHaveArrived(err)
	for i := range e.attempts {
		if e.attempts[i].node == node {
			e.attempts[i].err = err
			return doubt
		}
	}
	e.attempts = append(e.attempts, attempt{node, err})
	return doubt
}

func (t attempt) why() string {
	if answer, ok := errors.AsType[*api.Error](t.err); ok {
		return answer.ErrorReply.Error
	}
	if errors.Is(t.err, context.DeadlineExceeded) {
		return "timed out"
	}
	if op, ok := errors.AsType[*net.OpError](t.err); ok {
		return topology.ErrorText(op)
	}
	return topology.ErrorText(t.err)
}

// final reports whether another sidecar would give the same answer: the request was refused.
func final(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.Status < 500
}

// isHalted reports whether a sidecar has done nothing, because it cannot read its ledger.
func isHalted(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.IsHalted
}

// failed reports whether the leader started the request and could not complete it.
func failed(err error) bool {
	var answer *api.Error
	return errors.As(err, &answer) && answer.Status == http.StatusInternalServerError
}

// ask returns a client that tries the sidecars in order until one gives a final answer.
func (f *fleet) ask(what string) *api.Client { return f.askOnce(what, "") }

// askOnce is like ask, for a request that must not be executed twice. It tries another sidecar only
// if the previous one has certainly not received the request. If the result is unknown, the error
// has the exit code for that and ends with inDoubt. With an empty inDoubt it is
// the same as ask.
func (f *fleet) askOnce(what, inDoubt string) *api.Client {
	return api.Via(func(ctx context.Context, method string, send api.Request) error {
		if method != http.MethodGet {
			send = doubtingRefusals(send)
		}
		for began := time.Now(); ; {
			if isLeaderless, err := f.askEach(ctx, what, inDoubt, send); !isLeaderless || !f.awaitElection(ctx, began) {
				return err
			}
		}
	})
}

// askEach sends a request to one sidecar after the other. isLeaderless says that none has executed
// it, and that at least one knows no leader.
func (f *fleet) askEach(ctx context.Context, what, inDoubt string, send api.Request) (isLeaderless bool, _ error) {
	unanswered := &unansweredError{what: what, advice: f.advice}
	for _, node := range slices.Clone(f.nodes) {
		bounded, cancel := context.WithTimeout(ctx, f.timeout)
		err := send(bounded, f.client(node))
		cancel()
		switch {
		case err == nil:
			f.prefer(node)
			return false, nil
		case final(err), codeOf(err) == exitUnknown:
			return false, f.refused(what, err)
		case isHalted(err):
			unanswered.note(node, err)
			continue
		case inDoubt != "" && failed(err):
			return false, exitWith(exitUnknown, fmt.Errorf("%s: %w\n%s", what, err, inDoubt))
		case unanswered.note(node, err) && inDoubt != "":
			return false, exitWith(exitUnknown, fmt.Errorf("%w\n%s", unanswered, inDoubt))
		case ctx.Err() != nil:
			return false, fmt.Errorf("%s: %w", what, ctx.Err())
		}
		isLeaderless = isLeaderless || errors.Is(err, api.ErrNoLeader)
	}
	return isLeaderless, unanswered
}

// awaitElection pauses before a request is repeated. It returns false if the fleet has had enough
// time for a usual election since the first attempt.
func (f *fleet) awaitElection(ctx context.Context, began time.Time) bool {
	const usualElection, pause = 3 * time.Second, 100 * time.Millisecond
	return time.Since(began) < min(usualElection, f.timeout) && async.Sleep(ctx, pause)
}

// refused wraps the error of a final answer, and adds advice if there is some.
func (f *fleet) refused(what string, err error) error {
	if f.advice != "" && (errors.Is(err, api.ErrUnauthorized) || errors.Is(err, api.ErrBadInput)) {
		return fmt.Errorf("%s: %w\n%s", what, err, f.advice)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// prefer moves a sidecar that has answered to the start of the list.
func (f *fleet) prefer(node string) {
	if i := slices.Index(f.nodes, node); i > 0 {
		f.nodes = slices.Insert(slices.Delete(slices.Clone(f.nodes), i, i+1), 0, node)
	}
}

// client returns the client for one sidecar.
func (f *fleet) client(node string) *api.Client {
	if !strings.Contains(node, "://") {
		node = f.scheme + node
	}
	return api.NewClient(node, f.token, f.transport)
}

// online returns the function of a command that sends requests to the fleet.
func (a *app) online(run func(context.Context, *fleet, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		f, err := a.fleet()
		if err != nil {
			return err
		}
		return run(c.Context(), f, args)
	}
}
