package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

// initOptions are the flags of `remora init` and its subcommands.
type initOptions struct {
	setup.Place
	address, proxyPasswordFile string

	server, user, passwordFile, ca string
	cluster, account, accountHost  string
	durability, blocked, rejoin    string
	peers                          []string
	hostgroups                     topology.Hostgroups
	createAccounts, trustServers   bool
}

// initResult is the output of `remora init`.
type initResult struct {
	Servers         []*setup.Server      `json:"servers,omitempty"`
	Hostgroups      *topology.Hostgroups `json:"hostgroups,omitempty"`
	Config          string               `json:"config"` // the file
	AccountsCreated bool                 `json:"accounts_created"`
	Next            []initStep           `json:"next"`
}

type initStep struct {
	Text     string   `json:"text"`
	Commands []string `json:"commands,omitempty"`
}

const startServices = "sudo systemctl enable --now remora remora-watchdog"

func (a *app) initCommand() *cobra.Command {
	o := &initOptions{}
	c := &cobra.Command{
		Use: "init", Short: "Set up Remora for an existing cluster and its ProxySQL",
		Long: `Discovers a cluster's servers and hostgroups. The command then writes the configuration, the
fleet secret, new passwords, and the SQL that creates Remora's accounts. It prompts for values
that you do not specify with flags.

The command never overwrites a file, and runs the SQL only after you confirm. The cluster starts
in observe mode, so Remora changes nothing until you run ` + "`remora cluster manage`" + `. Run ` + "`remora init`" + ` on
one ProxySQL host; it prints the commands to run on the other hosts.`,
		Example: `  remora init
  remora init --server db1:3306 --user root --password-file root.txt \
    --proxysql-password-file admin.txt --peer 10.0.0.12 --peer 10.0.0.13 --create-accounts`,
		Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error { return a.initFleet(c.Context(), o, c.Flags().Changed) },
	}
	fl := c.Flags()
	fl.StringVar(&o.server, "server", "", "address of any database server in the cluster, as `HOST:PORT`")
	fl.StringVar(&o.user, "user", "root", "log in to the database servers as admin user `NAME`; Remora does not "+
		"store this user's password")
	fl.StringVar(&o.passwordFile, "password-file", "", "read the password of the database admin account from `FILE`")
	fl.StringVar(&o.ca, "ca", "", "verify the database servers with the CA certificate in `FILE` (PEM format)")
	fl.BoolVar(&o.trustServers, "trust-servers", false, "accept the MySQL servers' TLS certificates without "+
		"verifying them")
	fl.BoolVar(&o.createAccounts, "create-accounts", false, "create Remora's accounts on the primary without asking")
	fl.StringVar(&o.account, "account", "remora", "`NAME` of Remora's database account; the replication "+
		"account is named NAME_repl")
	fl.StringVar(&o.accountHost, "account-host", "%", "allow Remora's two accounts to log in from hosts that match "+
		"`PATTERN`")
	fl.StringVar(&o.cluster, "cluster", "main", "`NAME` of the cluster in Remora")
	fl.StringVar(&o.durability, "durability", "", "`MODE` semi_sync loses no acknowledged transaction, and async never "+
		"waits for a replica (default: ask; in a script, semi_sync)")
	fl.StringVar(&o.blocked, "blocked", "", blockedUsage)
	fl.StringVar(&o.rejoin, "rejoin", "", "`MODE` clone lets Remora delete the data of a server that cannot replicate "+
		"again, and copy another one; auto leaves that to you (default: ask on MySQL; in a script, auto)")
	fl.StringSliceVar(&o.peers, "peer", nil, "address of another node, as `[NAME=]HOST[:PORT]`; can be repeated")
	fl.IntVar(&o.hostgroups.Writer, "writer-hostgroup", setup.NotChosen,
		"use `ID` as the writer hostgroup; needed if Remora cannot "+
			"detect it")
	fl.IntVar(&o.hostgroups.Reader, "reader-hostgroup", setup.NotChosen,
		"use `ID` as the reader hostgroup; needed if Remora cannot "+
			"detect it")
	for _, name := range []string{"writer-hostgroup", "reader-hostgroup"} {
		fl.Lookup(name).DefValue = "0" // the help shows no default
	}
	o.placeFlags(c)
	c.AddCommand(a.initAccountsCommand(), a.initExportCommand(), a.initJoinCommand(), a.initContainerCommand())
	return c
}

func (o *initOptions) placeFlags(c *cobra.Command) {
	fl := c.Flags()
	fl.StringVar(&o.Proxy, "proxysql", "127.0.0.1:6032", "connect to the local ProxySQL admin interface at `HOST:PORT`")
	fl.StringVar(&o.ProxyLogin.User, "proxysql-user", "admin", "log in to the ProxySQL admin interface as `NAME`")
	fl.StringVar(&o.proxyPasswordFile, "proxysql-password-file", "", "read the password of the ProxySQL admin user "+
		"from `FILE`")
	fl.StringVar(&o.address, "address", "", "address of this node, as `[NAME=]HOST[:PORT]`; the API uses PORT "+
		"(default: 3030), and Raft uses the next port")
	fl.StringVar(&o.Dir, "dir", configDir, "write the configuration and the secrets to `DIRECTORY`")
	fl.StringVar(&o.DataDir, "data-dir", "/var/lib/remora", "store the sidecar's data in `DIRECTORY`")
	fl.StringVar(&o.LeaseFile, "lease-file", "/run/remora/lease", "store the sidecar's lease in `FILE`; the watchdog "+
		"reads this file to detect that the sidecar has stopped")
}

const configDir = "/etc/remora"

// checkPlace makes the paths absolute, and checks that nothing would be replaced.
func (o *initOptions) checkPlace() (err error) {
	for _, path := range []*string{&o.Dir, &o.DataDir, &o.LeaseFile} {
		*path, err = filepath.Abs(*path)
		if err != nil {
			return err
		}
	}
	if _, err := os.Stat(filepath.Join(o.DataDir, "raft.db")); err == nil {
		return fmt.Errorf("%s already contains a fleet's data; nothing was changed\n"+
			"move that directory elsewhere, or choose another one with --data-dir", o.DataDir)
	}
	return setup.CheckUnused(o.Dir)
}

func (a *app) initFleet(ctx context.Context, o *initOptions, given func(flag string) bool) error {
	if err := o.checkPlace(); err != nil {
		return err
	}
	source, err := a.askForSource(ctx, o, given)
	if err != nil {
		return err
	}
	found, err := setup.Discover(ctx, source)
	if err != nil {
		return err
	}
	defer found.Close()
	a.showOnStderr(func(p *page) { viewDiscovery(p, found) })
	fleet := setup.Fleet{Cluster: o.cluster, Accounts: found.Accounts(o.account, o.accountHost)}
	fleet.Hostgroups, err = found.Hostgroups(o.hostgroups)
	if err != nil {
		return err
	}
	if err := found.PrepareAccounts(ctx, &fleet.Accounts); err != nil {
		return err
	}
	err = a.chooseDurability(ctx, o, found)
	if err == nil {
		found.ChosenRejoin, err = a.askForRejoin(ctx, o.rejoin, found)
	}
	if err != nil {
		return err
	}
	fleet.Nodes, err = a.askForNodes(ctx, o, given, found.Servers[0].Addr)
	if err != nil {
		return err
	}
	files, err := setup.NewFleet(found, fleet, o.Place)
	if err == nil {
		err = files.Write()
	}
	if err != nil {
		return err
	}
	res := initResult{Servers: found.Servers, Hostgroups: &fleet.Hostgroups, Config: filepath.Join(o.Dir,
		setup.ConfigFile)}
	sqlFile, primary := filepath.Join(o.Dir, setup.AccountsFile), found.Servers[0].Addr
	if o.createAccounts || a.agrees(ctx, fmt.Sprintf("Create the accounts %s and %s on primary %s by running "+
		"%s?", fleet.Accounts.User, fleet.Accounts.ReplicationUser, primary, sqlFile)) {
		if err = found.CreateAccounts(ctx, fleet.Accounts); err != nil {
			err = fmt.Errorf("cannot create the accounts on %s: %w\n"+
				"all files were written; run the remaining statements of `%s` manually", primary, err, o.accountsCommand())
		}
		res.AccountsCreated = err == nil
	}
	if !res.AccountsCreated {
		res.Next = []initStep{{fmt.Sprintf("Create the accounts on primary %s, never on a replica.", primary),
			[]string{fmt.Sprintf("%s | mysql --host %s --port %d --user %s --password", o.accountsCommand(), primary.Host(),
				primary.Port(), o.user)}}}
	}
	res.Next = append(res.Next, o.nextSteps(fleet.Nodes)...)
	if found.ChosenRejoin == "" && found.WhyNoClone() == "" {
		res.Next = append(res.Next, initStep{Text: cloneHint})
	}
	return errors.Join(a.give(res, func(p *page) {
		p.say(0, good, "Wrote %s. Cluster %s starts in observe mode with these settings: writer hostgroup %d, reader "+
			"hostgroup %d, durability %s.", res.Config, o.cluster, fleet.Hostgroups.Writer, fleet.Hostgroups.Reader,
			found.Durability())
		viewNextSteps(p, res.Next)
	}), err)
}

func (a *app) askForSource(ctx context.Context, o *initOptions, given func(string) bool) (s setup.Source, err error) {
	ask := func(flag, question string, value *string) {
		if err == nil && !given(flag) {
			*value, err = a.askFor(ctx, flag, question, *value)
		}
	}
	password := func(flag, question, file string, value *string) {
		if err == nil {
			*value, err = a.askForPassword(ctx, flag, question, file)
		}
	}
	ask("proxysql", "Address of the ProxySQL admin interface on this host", &o.Proxy)
	ask("proxysql-user", "ProxySQL admin user", &o.ProxyLogin.User)
	password("proxysql-password-file", "ProxySQL admin password", o.proxyPasswordFile, &o.ProxyLogin.Password)
	if err == nil && !given("server") && a.interactive { // find a wrong password before the other questions
		layout, err := setup.ReadProxy(ctx, o.Proxy, o.ProxyLogin)
		if err != nil {
			return s, err
		}
		if len(layout.Servers) > 0 {
			o.server = string(layout.Servers[0].Addr)
		}
	}
	ask("server", "Address of any database server in the cluster", &o.server)
	ask("user", "Admin account on that database server (used only for this setup)", &o.user)
	password("password-file", "Database admin password", o.passwordFile, &s.Login.Password)
	if err != nil {
		return s, err
	}
	s.Proxy, s.ProxyLogin, s.Login.User, s.CA = o.Proxy, o.ProxyLogin, o.user, o.ca
	s.Trust = a.trust(ctx, o.trustServers)
	s.Server, err = topology.ParseAddr(o.server)
	if err != nil {
		return s, fmt.Errorf("--server: %w", err)
	}
	return s, nil
}

func (a *app) askForNodes(ctx context.Context, o *initOptions, given func(string) bool,
	primary topology.Addr) (nodes []config.Node, err error) {
	if !given("address") {
		o.address, err = setup.LocalAddress(ctx, string(primary))
		if err != nil {
			return nil, err
		}
		o.address, err = a.askFor(ctx, "address", "Address that other nodes use to reach this "+
			"host", o.address)
		if err != nil {
			return nil, err
		}
	}
	if !given("peer") && a.interactive {
		answer, err := a.askFor(ctx, "peer", "Addresses of all other hosts with a ProxySQL, separated by commas", "none")
		if err != nil {
			return nil, err
		}
		o.peers = xslices.Filter(strings.Fields(strings.ReplaceAll(answer, ",", " ")),
			func(s string) bool { return s != "none" })
	}
	for i, text := range append([]string{o.address}, o.peers...) {
		n, err := setup.ParseNode(text, fmt.Sprint("node", i+1))
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func (o *initOptions) nextSteps(nodes []config.Node) []initStep {
	self := topology.Addr(nodes[0].API).Host()
	join := append([]string{fmt.Sprintf("ssh %s sudo remora init export%s | sudo remora init join%[2]s", self,
		phrase.When(o.Dir != configDir, " --dir %s", o.Dir))}, o.startStep().Commands...)
	others := initStep{"Install Remora on every other host with a ProxySQL, and run these commands there. Remora " +
		"cannot fence a ProxySQL that has no sidecar.", join}
	if len(nodes) > 1 {
		others.Text = fmt.Sprintf("Install Remora on %s, and run these commands there. The fleet starts when all nodes "+
			"are running.", phrase.List(xslices.Map(nodes[1:], func(n config.Node) string { return topology.Addr(n.API).Host() })))
	}
	if len(nodes) < 3 {
		others.Text += " Use at least three nodes. On a host without ProxySQL, add --witness to `remora init join`."
	}
	return []initStep{o.startStep(), others,
		{"Check what Remora sees.", []string{"sudo remora status" + o.configFlag(), "sudo remora doctor" + o.configFlag()}},
		{"Stop any other failover tool, and let Remora manage the cluster.",
			[]string{"sudo remora cluster manage " + o.cluster + o.configFlag()}}}
}

func (o *initOptions) configFlag() string {
	return phrase.When(o.Dir != configDir, " --config %s", filepath.Join(o.Dir, setup.ConfigFile))
}

func (o *initOptions) startStep() initStep {
	if o.Dir != configDir { // the units do not read it
		return initStep{"Start the sidecar and its watchdog.",
			[]string{"remora run" + o.configFlag(), "remora watchdog" + o.configFlag()}}
	}
	return initStep{"Start the sidecar and its watchdog.", []string{startServices}}
}

func viewDiscovery(p *page, c *setup.Cluster) {
	p.heading("Found ProxySQL %s and %s:", c.Proxy.Version, phrase.Count(len(c.Servers), "server"))
	t := &table{head: []string{"SERVER", "VERSION", "ROLE", "HOSTGROUPS"}}
	for _, s := range c.Servers {
		t.add(string(s.Addr), s.Version, cmp.Or(phrase.When(s.Source != "", "replica of %s", s.Source), "primary"),
			xslices.Join(s.Hostgroups, ", ", func(id int) string { return fmt.Sprint(id) }))
	}
	p.table(2, t)
	for _, text := range c.Warnings {
		p.say(0, warn, "Warning: %s.", text)
	}
	for _, text := range c.StatelessAdvice() {
		p.say(0, plain, "%s", phrase.Sentence(text))
	}
	p.gap()
}

func viewNextSteps(p *page, steps []initStep) {
	p.heading("Next steps:")
	for n, step := range steps {
		p.wrapped(2, cell{fmt.Sprintf("%-4s", fmt.Sprint(n+1, ".")), plain}, plain, step.Text)
		for _, command := range step.Commands {
			p.say(9, bold, "%s", command)
		}
	}
}

// trust returns the function that asks whether a server may receive passwords.
func (a *app) trust(ctx context.Context, always bool) func(server topology.Addr, fingerprint string) error {
	return func(server topology.Addr, fingerprint string) error {
		if always || a.agrees(ctx, fmt.Sprintf("%s presented a certificate with the SHA-256 fingerprint\n  %s\n"+
			"To verify the fingerprint, run this command in that server's data directory:\n"+
			"  openssl x509 -noout -fingerprint -sha256 -in server-cert.pem\n"+
			"Send passwords to this server?", server, fingerprint)) {
			return nil
		}
		return fmt.Errorf("its SHA-256 fingerprint is %s\n"+
			"use --ca to verify the certificate, or --trust-servers to accept it without verification", fingerprint)
	}
}
