package cli

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/cli/importer"
	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/textfile"
)

func (a *app) importCommand() *cobra.Command {
	var output string
	var isOffline, trustServers bool
	o := importer.Options{ReadFile: readNamedFile, Getenv: a.getenv}
	c := &cobra.Command{
		Use: "import ORCHESTRATOR.CONF.JSON", Short: "Convert an orchestrator configuration file",
		Long: `Writes a Remora configuration file, and lists each orchestrator setting as converted, unnecessary
or unsupported. All clusters start in observe mode, so Remora can run alongside orchestrator.
The command logs in to each cluster with orchestrator's account, as ` + "`remora init`" + ` does, to find
its servers. It changes nothing there.

The output shows where to put the passwords. It also lists the hooks that will not run. See
docs/start/from-orchestrator.md.`,
		Example: "  remora config import /etc/orchestrator.conf.json --seed main=db1:3306 --hostgroups main=10/20",
		Args:    takes("ORCHESTRATOR.CONF.JSON"),
		RunE: func(c *cobra.Command, args []string) error {
			if !isOffline {
				o.Discover = func(s setup.Source) (*setup.Cluster, error) {
					s.Trust = a.trust(c.Context(), trustServers)
					return setup.Discover(c.Context(), s)
				}
			}
			raw, err := textfile.ReadBytes(args[0], importer.MaxFileSize)
			if err != nil {
				return err
			}
			res, err := importer.Convert(args[0], raw, o)
			if err == nil {
				err = createFile(output, func(f *os.File) error { _, err := f.Write(res.YAML); return err })
			}
			if err != nil {
				return err
			}
			return a.give(res, func(p *page) { viewImport(p, &res, output) })
		},
	}
	c.Flags().StringVarP(&output, "output", "o", "remora.yaml", "write the new configuration to `FILE`, which must "+
		"not already exist")
	c.Flags().BoolVar(&isOffline, "offline", false, "do not log in to any server")
	c.Flags().BoolVar(&trustServers, "trust-servers", false, "accept the certificates of the servers without asking")
	c.Flags().StringArrayVar(&o.Seeds, "seed", nil, "address of a database server, as `[CLUSTER=]HOST:PORT`; repeat "+
		"the flag for more servers and clusters (default cluster: main)")
	c.Flags().StringArrayVar(&o.Hostgroups, "hostgroups", nil, "the ProxySQL hostgroups, as "+
		"`[CLUSTER=]WRITER/READER`; without this flag, Remora does not manage ProxySQL")
	return c
}

// readNamedFile reads a file that orchestrator's configuration names. A hook may name a pipe or a
// device, which must not be opened.
func readNamedFile(name string) ([]byte, error) {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return nil, cmp.Or(err, fmt.Errorf("%s is not a regular file", name))
	}
	return textfile.ReadBytes(name, importer.MaxFileSize)
}

func viewImport(p *page, res *importer.Result, file string) {
	for _, kind := range []importer.Kind{importer.Converted, importer.Unnecessary, importer.Unsupported} {
		t := &table{head: []string{"SETTING", "IN REMORA"}}
		for _, s := range res.Settings {
			if s.Kind == kind {
				t.add(s.Key, s.Note)
			}
		}
		p.heading("%s %s", phrase.Count(len(t.rows), "setting"), kind)
		p.table(2, t)
	}
	if len(res.Warnings) > 0 {
		p.heading("Warnings")
	}
	for _, text := range res.Warnings {
		p.say(2, warn, "- %s", text)
	}
	p.heading("Wrote %s. Next steps:", file)
	for n, text := range append(res.Steps, fmt.Sprintf("Run `remora config check %s`.", file)) {
		p.say(2, plain, "%d. %s", n+1, text)
	}
}
