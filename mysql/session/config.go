package session

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/pemfile"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/login"
)

// Config contains the accounts and the settings for connections and replication. [DefaultConfig]
// contains the defaults.
type Config struct {
	User     string `yaml:"user" json:"user"`
	Password string `yaml:"password" json:"-"`

	// ReplicationUser is the account of the replicas on their source. If it is empty, a replica
	// keeps its account; a server that has none, such as an old primary, cannot become a replica.
	ReplicationUser     string `yaml:"replication_user" json:"replication_user"`
	ReplicationPassword string `yaml:"replication_password" json:"-"`

	// Upstream has the replication account for the servers of the upstream as its User; nil: none.
	Upstream *Config `yaml:"-" json:"-"`

	TLS TLS `yaml:"tls" json:"tls"`
	// PublicKeys is a PEM file with the keys of servers that may receive the password although
	// their certificate is not verified: public_key.pem for connections without TLS,
	// server-cert.pem for those with TLS.
	PublicKeys string `yaml:"public_keys" json:"public_keys"`
	// TrustedKeys returns more keys for one server, in the format of that file. It may be nil.
	TrustedKeys func(topology.Addr) string `yaml:"-" json:"-"`
	// Budget is shared by the probers of a cluster. They take it from this value, not from Latest.
	Budget *Budget `yaml:"-" json:"-"`
	// Results passes the last readings of steps to the probers of a cluster, in the same way.
	Results *Results `yaml:"-" json:"-"`
	// Lists reports whether the operator allows a server to receive passwords. Nil allows every
	// server.
	Lists func(topology.Addr) bool `yaml:"-" json:"-"`
	// ReplicationTLS is the least protection of a new channel: "off", "on" or "verify", with
	// ReplicationTLSFiles. See [Config.ChannelTLS].
	ReplicationTLS      string              `yaml:"replication_tls" json:"replication_tls"`
	ReplicationTLSFiles ReplicationTLSFiles `yaml:"replication_tls_files" json:"replication_tls_files"`

	// ProbeTimeout limits probes whose context has no deadline.
	ProbeTimeout topology.Duration `yaml:"-" json:"-"`
	// StepTimeout bounds the statements that restore a server after a failed act.
	StepTimeout topology.Duration `yaml:"-" json:"-"`
	// KillAfter is how long running statements may delay read_only before their sessions are ended.
	KillAfter topology.Duration `yaml:"-" json:"kill_after"`

	// HeartbeatPeriod and ConnectRetry are set on each replica: the time between heartbeats of an idle
	// source, and between attempts to connect to a lost one (in whole seconds, at least one).
	HeartbeatPeriod topology.Duration `yaml:"-" json:"-"`
	ConnectRetry    topology.Duration `yaml:"-" json:"connect_retry"`

	// EnableEvents lets a promotion enable all scheduled events if it is not known which of them
	// ran on the old primary.
	EnableEvents bool `yaml:"enable_events" json:"enable_events"`

	// MinTimeout raises the built-in time limits of steps. Only tests set it, so that their results do
	// not depend on the load of the machine.
	MinTimeout topology.Duration `yaml:"-" json:"-"`

	// KeepSessionsOf names users whose sessions are never ended, besides User and ReplicationUser,
	// for example of a monitor or a backup.
	KeepSessionsOf []string `yaml:"keep_sessions_of" json:"keep_sessions_of"`

	// Latest returns the settings for the next login or act, because passwords and policies change
	// while a sidecar runs. Nil: these settings.
	Latest func() *Config `yaml:"-" json:"-"`
}

// Current returns the settings for the next login or step.
func (c *Config) Current() *Config {
	if c.Latest != nil {
		return c.Latest()
	}
	return c
}

// TLS defines how connections to the servers are encrypted.
type TLS struct {
	// Mode is "off"; "preferred": encrypted if the server supports it, not verified; "required":
	// encrypted, not verified; or "verify": the certificate is verified with CA (or the authorities
	// of the system) and the host.
	Mode string `yaml:"mode" json:"mode"`
	CA   string `yaml:"ca" json:"ca,omitempty"`     // a PEM file
	Cert string `yaml:"cert" json:"cert,omitempty"` // a PEM file: the certificate of the client, for Key
	Key  string `yaml:"key" json:"key,omitempty"`
	// ServerName is verified instead of the host in the address.
	ServerName string `yaml:"server_name" json:"server_name,omitempty"`
}

// The modes of TLS.
const (
	TLSOff       = "off"
	TLSPreferred = "preferred"
	TLSRequired  = "required"
	TLSVerify    = "verify"
)

// DefaultConfig returns the defaults. They contain no user.
func DefaultConfig() Config {
	d := func(d time.Duration) topology.Duration { return topology.Duration(d) }
	return Config{
		TLS: TLS{Mode: TLSPreferred}, ReplicationTLS: TLSOff,
		ProbeTimeout: d(500 * time.Millisecond), StepTimeout: d(10 * time.Second), KillAfter: d(100 * time.Millisecond),
		HeartbeatPeriod: d(500 * time.Millisecond), ConnectRetry: d(time.Second),
	}
}

// CheckPublicKeys returns an error if a file of public keys cannot be used. An empty name is valid.
func CheckPublicKeys(file string) error {
	_, err := login.ReadKeys(file)
	return err
}

// Complete replaces zero values by defaults. Thousands of probers share the result, so do not
// change it.
func (c Config) Complete() *Config {
	def := DefaultConfig()
	for _, v := range []struct{ have, want *topology.Duration }{
		{&c.ProbeTimeout, &def.ProbeTimeout}, {&c.StepTimeout, &def.StepTimeout}, {&c.KillAfter, &def.KillAfter},
		{&c.HeartbeatPeriod, &def.HeartbeatPeriod}, {&c.ConnectRetry, &def.ConnectRetry},
	} {
		if *v.have <= 0 {
			*v.have = *v.want
		}
	}
	return &c
}

// config returns the TLS settings of a connection, nil for none. It reads the files for each
// connection, so that renewed certificates are used.
func (t TLS) config() (conf *tls.Config, fallback bool, err error) {
	conf = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	switch t.Mode {
	case "", TLSOff:
		return nil, false, nil
	case TLSPreferred, TLSRequired:
		conf.InsecureSkipVerify = true //nolint:gosec // these modes only encrypt, as in MySQL's client
		fallback = t.Mode == TLSPreferred
	case TLSVerify:
	default:
		return nil, false, fmt.Errorf("mysql.tls.mode is %q; use off, preferred, required or verify", t.Mode)
	}
	if t.CA != "" {
		pem, err := login.ReadPEM(t.CA)
		if err != nil {
			return nil, false, fmt.Errorf("cannot read the CA file: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem) {
			return nil, false, fmt.Errorf("the CA file %s does not contain a PEM certificate", t.CA)
		}
	}
	if t.Cert != "" || t.Key != "" {
		pair, err := pemfile.KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, false, fmt.Errorf("cannot load the client certificate and key: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, fallback, nil
}

// For returns the settings for a connection to a server; nil without TLS. fallback says that a
// server without TLS is accepted.
func (t TLS) For(addr topology.Addr) (conf *tls.Config, fallback bool, err error) {
	if conf, fallback, err = t.config(); conf != nil && conf.ServerName == "" {
		conf.ServerName = addr.Host()
	}
	return conf, fallback, err
}

// loginAdvice is the solution if a server asks for the password and may not receive it.
const loginAdvice = "accept its key with `remora server add` on a voter, or use `mysql.tls.ca` or " +
	"`mysql.public_keys`; see docs/reference/privileges.md"

// LoginOptions returns the options for a login to a server.
func (c Config) LoginOptions(addr topology.Addr) (login.Options, error) {
	conf, fallback, err := c.TLS.For(addr)
	options := login.Options{
		Server: string(addr), Advice: loginAdvice, Password: c.Password, TLS: conf, Optional: fallback,
		PublicKeys: c.PublicKeys, IsUnlisted: !c.IsListed(addr),
	}
	if c.TrustedKeys != nil {
		options.TrustedKeys = c.TrustedKeys(addr)
	}
	return options, err
}

// IsListed reports whether the operator allows a server to receive passwords.
func (c Config) IsListed(a topology.Addr) bool { return c.Lists == nil || c.Lists(a) }

// Certificate returns the TLS certificate that a server presents. It does not verify it, and does
// not log in.
func Certificate(ctx context.Context, addr topology.Addr) (cert *x509.Certificate, err error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, //nolint:gosec // nothing is sent
		VerifyConnection: func(s tls.ConnectionState) error {
			cert = s.PeerCertificates[0]
			return errors.New("only the certificate is needed")
		}}
	if _, err := client.Connect(ctx, "", login.Options{Server: string(addr), TLS: conf}); cert == nil {
		return nil, fmt.Errorf("read its certificate: %w", err)
	}
	return cert, nil
}
