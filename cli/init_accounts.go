package cli

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/failover/model/phrase"
)

func (a *app) initAccountsCommand() *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use: "accounts", Short: "Print the SQL that creates Remora's accounts",
		Long: `Prints the statements of accounts.sql with the passwords that ` + "`remora init`" + ` has created. Run it on
the first node, and send the output to a primary. Never send it to a replica.`,
		Example: "  sudo remora init accounts | mysql --host db1 --user root --password", Args: takes(),
		RunE: func(*cobra.Command, []string) error {
			if a.live {
				return errors.New("refusing to print passwords to a terminal; pipe the output to the mysql client")
			}
			text, err := setup.AccountStatements(dir)
			if err == nil {
				_, err = io.WriteString(a.out, text)
			}
			return err
		},
	}
	c.Flags().StringVar(&dir, "dir", configDir, "read the statements and the passwords from `DIRECTORY`")
	return c
}

// accountsCommand is the command line that prints the SQL for the accounts.
func (o *initOptions) accountsCommand() string {
	return "sudo remora init accounts" + phrase.When(o.Dir != configDir, " --dir %s", o.Dir)
}
