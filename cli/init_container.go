package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/cli/setup"
)

func (a *app) initContainerCommand() *cobra.Command {
	var template string
	c := &cobra.Command{
		Use: "container DIRECTORY", Short: "Copy this program to a volume, for another container of a pod",
		Long: `Writes DIRECTORY/remora, so that the images of ProxySQL and of the database servers need no change.
The Helm chart runs this command in an init container.

With --proxysql-config, it also writes DIRECTORY/proxysql.cnf. There it replaces each ${file:PATH}
within a string by the content of that file, such as a password from a Secret.`,
		Args: takes("DIRECTORY"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := setup.FillVolume(args[0], template); err != nil {
				return fmt.Errorf("cannot prepare %s: %w", args[0], err)
			}
			return a.done("Prepared %s", args[0])
		},
	}
	c.Flags().StringVar(&template, "proxysql-config", "", "read ProxySQL's configuration from `FILE`")
	return c
}
