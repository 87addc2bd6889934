package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// app is one run of the command line. Its fields contain everything that depends on the host, so
// that tests can replace it.
type app struct {
	in          io.Reader
	out, err    io.Writer
	getenv      func(string) string
	color       bool // stdout is a terminal that shows colors
	live        bool // stdout is a terminal: --watch redraws
	interactive bool // stdin and stderr are terminals: it can ask questions
	zone        *time.Location
	newID       func() string     // for requests that must be executed only once
	transport   http.RoundTripper // nil: what the configuration says
	user        func() string
	// defaultConfig is the default configuration file. It may be missing.
	defaultConfig string
	version       string // of a release; otherwise empty

	flags flags
	// secretsError is the error of reading the secrets file; nil if the file was read or does not
	// exist.
	secretsError error
	hasWarned    bool // of an invalid configuration
}

// flags are the options of every command.
type flags struct {
	nodes     []string
	config    string
	tokenFile string
	timeout   time.Duration
	json      bool
}

// Run executes a command line and returns its exit code. The version is that of a release, or
// empty.
func Run(ctx context.Context, version string, args []string) int {
	a := newApp()
	a.version = version
	return a.run(ctx, args)
}

// Commands returns all commands, for generating the reference, the man pages and the completion.
func Commands() *cobra.Command { return newApp().root() }

// documentation is the address of the folder docs.
const documentation = "https://github.com/remora-ha/remora/blob/main/docs/"

func newApp() *app {
	live := term.IsTerminal(int(os.Stdout.Fd()))
	return &app{
		in: os.Stdin, out: os.Stdout, err: os.Stderr, getenv: os.Getenv,
		live:        live,
		color:       live && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb",
		interactive: term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stderr.Fd())),
		zone:        time.Local, newID: rand.Text, user: osUser,
		defaultConfig: "/etc/remora/config.yaml",
	}
}

// osUser returns the name of the current user. With sudo, it begins with the original user.
func osUser() string {
	name := os.Getenv("USER")
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if by := os.Getenv("SUDO_USER"); by != "" && by != name {
		name = by + " as " + name
	}
	return cmp.Or(name, "unknown")
}

// run executes the command line and returns its exit code.
func (a *app) run(ctx context.Context, args []string) int {
	root := a.root()
	root.SetArgs(args)
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	command, err := root, suggestCommand(root, args)
	if err == nil {
		command, err = root.ExecuteContextC(ctx)
	}
	a.report(err)
	if refused := isRefusal(err); refused != nil && command.CommandPath() == "remora switchover" {
		a.showOnStderr(func(p *page) { viewForce(p, 2, refused.Refusals) })
	}
	return codeOf(err)
}

// report prints an error to stderr; with --json it also prints a refusal to stdout.
func (a *app) report(err error) {
	if err == nil {
		return
	}
	a.showOnStderr(func(p *page) { viewError(p, err) })
	if refused := isRefusal(err); refused != nil && a.flags.json {
		_ = a.printJSON(refused.ErrorReply) // stderr already has the error
	}
}

// viewError shows an error, and the reasons of a refusal.
func viewError(p *page, err error) {
	text := err.Error()
	if text == "" {
		return
	}
	head, rest, _ := strings.Cut(text, "\n")
	if refused := isRefusal(err); refused != nil && len(refused.Refusals) > 0 {
		viewRefusedRequest(p, head, refused.Refusals)
	} else {
		p.row(0, cell{"remora:", bad}, head)
	}
	for line := range strings.SplitSeq(rest, "\n") {
		if line != "" {
			p.say(2, plain, "%s", line)
		}
	}
}

// viewRefusedRequest begins with the main reason, and shows each reason once. The message usually
// says what was refused, and then repeats a reason.
func viewRefusedRequest(p *page, message string, reasons []model.Refusal) {
	main := decision.MainReason(reasons)
	p.row(0, cell{"remora: refused:", bad}, main.Message, cell{"(remora explain " + main.Rule + ")", dim})
	viewRemedy(p, 2, main.Remedy, main.Command)
	viewReasons(p, xslices.Filter(reasons, func(r model.Refusal) bool { return r.Message != main.Message }))
	what := message
	for _, r := range reasons {
		what, _, _ = strings.Cut(what, r.Message)
	}
	if what = strings.TrimRight(what, ":. "); strings.Contains(what, " ") {
		p.say(2, dim, "(%s)", what)
	}
}

// isRefusal finds the refusal in an error; nil if there is none.
func isRefusal(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Status == http.StatusConflict {
		return e
	}
	return nil
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use: "remora", Short: "High availability for MySQL and MariaDB behind ProxySQL",
		Long: `Remora provides automatic failover for MySQL and MariaDB clusters behind ProxySQL.
To begin, run ` + "`remora init`" + `. The documentation is at ` + documentation + `README.md`,
		SilenceUsage: true, SilenceErrors: true,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },

		PersistentPreRunE: refuseNegativeDurations,
	}
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return fmt.Errorf("%w\nrun `%s --help`", err, c.CommandPath())
	})
	f := root.PersistentFlags()
	f.StringArrayVar(&a.flags.nodes, "node", nil, "connect to the sidecar at `HOST:PORT`; can be repeated (default: "+
		"the comma-separated list in $REMORA_NODES if set, otherwise the nodes in the configuration, otherwise "+
		defaultNode+")")
	f.StringVar(&a.flags.config, "config", "", "read the configuration from `FILE` (default: $REMORA_CONFIG if set, "+
		"otherwise /etc/remora/config.yaml)")
	f.StringVar(&a.flags.tokenFile, "token-file", "",
		"read the API token from `FILE`; without this flag, the token comes from $REMORA_TOKEN or from "+
			"api.token in the configuration")
	f.DurationVar(&a.flags.timeout, "timeout", defaultTimeout, "how long to wait for a response from each sidecar")
	f.BoolVar(&a.flags.json, "json", false, "print JSON")
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Check the state:", []*cobra.Command{a.statusCommand(), a.topologyCommand(), a.eventsCommand(), a.doctorCommand(),
			a.explainCommand(), a.sqlCommand()}},
		{"Change the primary, or prevent that:", []*cobra.Command{a.switchoverCommand(), a.failoverCommand(),
			a.pauseCommand(), a.resumeCommand()}},
		{"Work on the databases:", []*cobra.Command{a.clusterCommand(), a.serverCommand(), a.replicaCommand(),
			a.siteCommand(), a.recoveryCommand(), a.operationCommand(), a.rescuedCommand()}},
		{"Set up and run Remora:", []*cobra.Command{a.initCommand(), a.runCommand(),
			a.watchdogCommand(), // one word, because ProxySQL's scheduler passes at most five arguments
			a.configCommand(), a.fleetCommand(),
			a.nodeCommand(), a.proxyCommand(), a.secretCommand(), a.tokenCommand(), a.hooksCommand(), a.kvCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range g.commands {
			c.GroupID = g.title
		}
		root.AddCommand(g.commands...)
	}
	root.AddCommand(a.versionCommand(), &cobra.Command{Use: "exit-codes", Short: "Exit codes", Long: exitHelp})
	root.AddCommand(a.catalogueTopics()...)
	addShortHelp(root)
	a.addCompletion(root)
	shortenDefaults(root)
	return root
}

// refuseNegativeDurations checks all flags. A request would carry a negative duration as zero.
func refuseNegativeDurations(c *cobra.Command, _ []string) (err error) {
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" && strings.HasPrefix(f.Value.String(), "-") {
			err = fmt.Errorf("--%s %s is negative: use a duration such as 10s or 2h", f.Name, f.Value)
		}
	})
	return err
}

// shortenDefaults makes the help show durations as people write them: 2h instead of 2h0m0s.
func shortenDefaults(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.DefValue = strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(f.DefValue)
		} else if f.Value.Type() == "stringToString" && f.DefValue == "[]" {
			f.DefValue = ""
		}
	})
	for _, sub := range c.Commands() {
		shortenDefaults(sub)
	}
}

// takes checks the number of arguments. Names in brackets are optional.
func takes(names ...string) cobra.PositionalArgs {
	least := len(xslices.Filter(names, func(n string) bool { return !strings.HasPrefix(n, "[") }))
	return func(c *cobra.Command, args []string) error {
		if i := slices.Index(args, ""); i >= 0 && i < least { // usually a shell variable that is not set
			return fmt.Errorf("%s is empty\nusage: %s", names[i], c.UseLine())
		}
		if len(args) >= least && len(args) <= len(names) {
			return nil
		}
		want := cmp.Or(strings.Join(names, " "), "no arguments")
		return fmt.Errorf("wrong number of arguments for `%s`: got %d, expected %s\nusage: %s",
			c.CommandPath(), len(args), want,
			c.UseLine())
	}
}

// group is a command with subcommands. Without a subcommand it runs defaultCommand.
func group(use, short string, defaultCommand *cobra.Command, members ...*cobra.Command) *cobra.Command {
	names := xslices.Map(members, (*cobra.Command).Name)
	c := &cobra.Command{
		Use: use, Short: short,
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case len(args) > 0:
				return fmt.Errorf("unknown command %q for %q; use one of %s", args[0], c.CommandPath(), strings.Join(names, ", "))
			case defaultCommand == nil:
				return c.Help()
			}
			defaultCommand.SetContext(c.Context())
			return defaultCommand.RunE(defaultCommand, nil)
		},
	}
	c.AddCommand(members...)
	return c
}

// pause waits for a duration. It returns false if ctx has ended before.
func pause(ctx context.Context, d time.Duration) bool {
	// If both end at once, there is no time for another attempt.
	deadline, bounded := ctx.Deadline()
	return async.Sleep(ctx, d) && (!bounded || time.Now().Before(deadline))
}

func hasEnded(ctx context.Context) bool { return ctx.Err() != nil }

func (a *app) page() *page { return &page{color: a.color, zone: a.zone, columns: a.columns()} }

// show prints the output of a view function to stdout.
func (a *app) show(view func(*page)) error {
	p := a.page()
	view(p)
	_, err := io.WriteString(a.out, p.b.String())
	return err
}

// showOnStderr is like show. It ignores errors, because nobody could read them.
func (a *app) showOnStderr(view func(*page)) {
	p := &page{color: a.color && a.interactive, zone: a.zone, columns: a.columns()}
	view(p)
	_, _ = io.WriteString(a.err, p.b.String())
}

func (a *app) printJSON(v any) error { return a.encodeJSON(v, "  ") }

func (a *app) encodeJSON(v any, indent string) error {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", indent)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(a.out, invisible.ReplaceAllStringFunc(text.String(), func(c string) (escaped string) {
		for _, unit := range utf16.Encode([]rune(c)) {
			escaped += fmt.Sprintf(`\u%04x`, unit)
		}
		return escaped
	}))
	return err
}

// invisible matches the characters that can control a terminal, and that JSON does not escape.
var invisible = regexp.MustCompile(`[\x7f-\x{9f}\p{Cf}]`)

// give prints v: with --json as JSON, otherwise with the view function.
func (a *app) give(v any, view func(*page)) error {
	if a.flags.json {
		return a.printJSON(v)
	}
	return a.show(view)
}

// done prints what was done, with --json as {"done": …}.
func (a *app) done(format string, args ...any) error {
	sentence := fmt.Sprintf(format, args...)
	return a.give(map[string]string{"done": sentence}, func(p *page) { p.say(0, plain, "%s", sentence) })
}
