package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/sidecar/config"
)

func (a *app) initExportCommand() *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use: "export", Short: "Print the configuration and the secrets for another node",
		Long: `Prints the files that ` + "`remora init`" + ` created, for use as input to ` + "`remora init join`" + `. The output
contains the fleet secret and the passwords, so always send it to a pipe or a private file.`,
		Example: "  ssh node1 sudo remora init export | sudo remora init join", Args: takes(),
		RunE: func(*cobra.Command, []string) error {
			if a.live {
				return errors.New("refusing to print secrets to a terminal; pipe the output to `remora init join` on the " +
					"other node")
			}
			dir, err := filepath.Abs(dir)
			if err != nil {
				return err
			}
			files, err := setup.Read(dir)
			if err != nil {
				return err
			}
			return json.NewEncoder(a.out).Encode(files)
		},
	}
	c.Flags().StringVar(&dir, "dir", configDir, "read the configuration and the secrets from `DIRECTORY`")
	return c
}

func (a *app) initJoinCommand() *cobra.Command {
	o := &initOptions{}
	var witness bool
	c := &cobra.Command{
		Use: "join", Short: "Set up another node with the files from the first node",
		Long: `Reads the output of ` + "`remora init export`" + ` from stdin, and writes this node's configuration
and secrets. Existing files are never overwritten. If the exported configuration does not list
this host, the node joins the running fleet when you start its sidecar.

By default, the command connects to the local ProxySQL with the same admin account that the
exporting node uses.`,
		Example: "  ssh node1 sudo remora init export | sudo remora init join", Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.initNode(c.Context(), o, witness, c.Flags().Changed)
		},
	}
	o.placeFlags(c)
	c.Flags().BoolVar(&witness, "witness", false, "set up a witness, which only votes and monitors; use this on a "+
		"host without ProxySQL")
	return c
}

func (a *app) initNode(ctx context.Context, o *initOptions, witness bool, given func(flag string) bool) error {
	if err := o.checkPlace(); err != nil {
		return err
	}
	other, err := a.readExport()
	if err != nil {
		return err
	}
	cfg, err := other.Config()
	if err != nil {
		return err
	}
	self, err := o.findSelf(ctx, &cfg)
	if err != nil {
		return err
	}
	self.Witness = witness
	if !witness {
		if err := o.checkProxy(ctx, &cfg, other.ProxyPassword(), given); err != nil {
			return err
		}
	}
	files, err := other.ForNode(self, o.Place)
	if err == nil {
		err = files.Write()
	}
	if err != nil {
		return err
	}
	res := initResult{Config: filepath.Join(o.Dir, setup.ConfigFile), Next: []initStep{o.startStep(),
		{"Check that this node is a member of the fleet.", []string{"sudo remora node list" + o.configFlag()}}}}
	return a.give(res, func(p *page) {
		p.say(0, good, "Wrote %s for node %s (%s).", res.Config, self.Name, self.API)
		viewNextSteps(p, res.Next)
	})
}

// maxExportSize limits the output of `remora init export`, which contains the configuration.
const maxExportSize = 2 * config.MaxFileSize

// readExport reads the output of `remora init export` from stdin.
func (a *app) readExport() (files setup.Files, err error) {
	const name = "standard input"
	errOther := errors.New("stdin is not the output of `remora init export`; nothing was changed\nrun `remora init join " +
		"--help`")
	if a.interactive {
		return files, errOther
	}
	text, err := textfile.ReadFrom(a.in, name, maxExportSize)
	if err != nil {
		return files, err
	}
	if json.NewDecoder(strings.NewReader(text)).Decode(&files) != nil { // the error could quote a secret
		return files, errOther
	}
	if !utf8.ValidString(text) { // JSON would replace these bytes, also in a secret
		return files, textfile.Check(name, text)
	}
	return files, nil
}

// findSelf returns the entry of this host in `nodes`, or a new one.
func (o *initOptions) findSelf(ctx context.Context, cfg *config.Config) (self config.Node, err error) {
	if len(cfg.Nodes) == 0 {
		return self, errors.New("the exporting node is not a voter; run `remora init export` on a voter")
	}
	if o.address == "" {
		switch listed := setup.OnThisHost(ctx, cfg.Nodes); len(listed) {
		case 0:
			o.address, err = setup.LocalAddress(ctx, cfg.Nodes[0].API)
		case 1:
			o.address = listed[0].API
		default:
			err = errors.New("this host matches several nodes in the configuration; choose one with --address")
		}
		if err != nil {
			return self, err
		}
	}
	if self, err = setup.ParseNode(o.address, config.HostName()); err != nil {
		return self, err
	}
	i := slices.IndexFunc(cfg.Nodes, func(n config.Node) bool { return n.API == self.API })
	switch {
	case i >= 0 && cfg.Nodes[i].Name != cfg.Node:
		return cfg.Nodes[i], nil
	case i >= 0 || slices.Contains(cfg.NodeNames(), self.Name):
		return self, fmt.Errorf("another node already has the name %s or the address %s; choose a different name or "+
			"address with `--address NAME=HOST`", self.Name,
			self.API)
	}
	return self, nil
}

// checkProxy completes the account of this host's ProxySQL from the other node, and logs in.
func (o *initOptions) checkProxy(ctx context.Context, other *config.Config, password string,
	given func(flag string) bool) (err error) {
	if !given("proxysql") && setup.IsLoopback(other.ProxySQL.Admin) { // never the ProxySQL of the other node
		o.Proxy = other.ProxySQL.Admin
	}
	if !given("proxysql-user") {
		o.ProxyLogin.User = other.ProxySQL.User
	}
	o.ProxyLogin.Password = password
	if o.proxyPasswordFile != "" {
		o.ProxyLogin.Password, err = config.ReadSecretFile(o.proxyPasswordFile)
		if err != nil {
			return err
		}
	}
	if _, err := setup.ReadProxy(ctx, o.Proxy, o.ProxyLogin); err != nil {
		return fmt.Errorf("%w\n"+
			"if this host has a ProxySQL, check --proxysql and --proxysql-password-file\n"+
			"if it has no ProxySQL, add --witness", err)
	}
	return nil
}
