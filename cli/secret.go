package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/pemfile"
	"github.com/remora-ha/remora/sidecar/config"
)

func (a *app) secretCommand() *cobra.Command {
	create := &cobra.Command{
		Use: "new [FILE]", Short: "Create the shared secret for the sidecars",
		Long: `Creates the secret that sidecars use to authenticate each other, and writes it to a new file
or to stdout. All nodes need the same secret. Protect the file, because anyone who can read it
can redirect all writes.`, Example: "  remora secret new /etc/remora/secret", Args: takes("[FILE]"),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				_, err := fmt.Fprintln(a.out, access.NewSecret())
				return err
			}
			if err := writeSecret(args[0]); err != nil {
				return err
			}
			return a.done("Created a secret in %s. Copy the file to all nodes, and run `%s` on each node. Then add `secret: "+
				"{file: %s}` to each node's configuration file.", args[0], config.LetRemoraRead(args[0]), args[0])
		},
	}
	var anyHost bool
	ca := &cobra.Command{
		Use: "ca --config FILE", Short: "Print the CA certificate that clients use to verify the API",
		Long: `Prints the CA certificate in PEM format. Clients that do not have the shared secret need
this certificate to verify the API. Such clients include monitoring systems, browsers, and
the remora command on other hosts (set REMORA_CA). The certificate is not secret.

This CA is restricted to the hosts in the configuration file, so it is safe to trust in a browser.
If agents will use the certificate, add --any-host to remove this restriction. Without that flag,
the agents cannot connect to voters that you add later.`,
		Example: `  remora secret ca --config /etc/remora/config.yaml > remora-ca.pem
  curl --cacert remora-ca.pem -H "Authorization: Bearer $TOKEN" https://node1:3030/v1/status`,
		DisableFlagsInUseLine: true, Args: takes(),
		RunE: func(*cobra.Command, []string) error {
			file := a.configFile()
			if file == "" {
				return errNoConfig
			}
			cfg, err := a.readClientConfig(file)
			if err != nil {
				return err
			}
			if anyHost {
				cfg.Nodes = nil
			}
			text, err := authorities(cfg)
			if err != nil {
				return fmt.Errorf("cannot print the CA certificate: %w", err)
			}
			_, err = a.out.Write(text)
			return err
		},
	}
	ca.Flags().BoolVar(&anyHost, "any-host", false, "do not limit the certificate to the hosts in the configuration "+
		"file")
	return group("secret", "Create the sidecars' shared secret, or print the CA certificate", nil, create, ca)
}

func authorities(cfg clientConfig) ([]byte, error) {
	switch {
	case cfg.TLS.CA != "":
		return pemfile.Read(cfg.TLS.CA)
	case cfg.Secret == config.Secret{}:
		return nil, errors.New("the API does not use HTTPS, because the configuration has neither a secret nor " +
			"certificates")
	}
	secret, err := cfg.Secret.Read()
	if err != nil {
		return nil, err
	}
	var hosts []string
	for _, n := range cfg.Nodes {
		apiHost, _, _ := net.SplitHostPort(n.API)
		raftHost, _, _ := net.SplitHostPort(n.Raft)
		hosts = append(append(hosts, n.Name, apiHost, raftHost), cfg.API.Hosts...)
	}
	return access.AuthorityPEM(secret, hosts...)
}

// writeSecret writes a new secret to a new file. It never replaces a file, because a fleet may use
// it.
func writeSecret(file string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("cannot write a secret to %s: the file already exists and may be in use. Choose another file "+
			"name. To rotate a secret, see docs/operate/security.md", file)
	}
	if err != nil {
		return fmt.Errorf("cannot create the secret file: %w", err)
	}
	_, err = io.WriteString(f, access.NewSecret()+"\n")
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("cannot write the secret to %s: %w", file, err)
	}
	return nil
}
