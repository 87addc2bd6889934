package config

import (
	"cmp"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strconv"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/internal/pemfile"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/kv/consul"
	"github.com/remora-ha/remora/kv/zookeeper"
	"github.com/remora-ha/remora/templates"
)

// Stores configures where Remora publishes routes, and the files that it renders from them.
type Stores struct {
	// Consul contains one entry for each Consul cluster, for example one in each data center. Empty:
	// Remora publishes nothing.
	Consul []Consul `yaml:"consul,omitempty"`
	// ZooKeeper contains one entry for each ensemble.
	ZooKeeper []ZooKeeper `yaml:"zookeeper,omitempty"`
	// Templates are the files that this node renders from the published routes.
	Templates []Template `yaml:"templates,omitempty"`
}

// Consul is a Consul cluster to which Remora publishes routes.
type Consul struct {
	Name string `yaml:"name"` // default: the first address
	// Addresses are agents of this Consul. Remora tries the next one if one does not answer.
	Addresses  []string          `yaml:"addresses"`
	Prefix     string            `yaml:"prefix"` // the KV folder that contains all clusters
	Datacenter string            `yaml:"datacenter"`
	Namespace  string            `yaml:"namespace"`
	Partition  string            `yaml:"partition"`
	Token      Secret            `yaml:"token"`
	TLS        consulhttp.TLS    `yaml:"tls"`
	Timeout    topology.Duration `yaml:"timeout"` // of one request
	Wait       topology.Duration `yaml:"wait"`    // of one blocking query
	// Services is true if Remora also publishes the routes as services in the catalog.
	Services bool `yaml:"services"`
}

// ZooKeeper is an ensemble to which Remora publishes routes.
type ZooKeeper struct {
	Name      string   `yaml:"name"`      // default: the first address
	Addresses []string `yaml:"addresses"` // host:port of its servers
	Prefix    string   `yaml:"prefix"`    // the znode that contains all clusters
	// User and Password are for the scheme digest. Empty: anonymous.
	User     string            `yaml:"user"`
	Password Secret            `yaml:"password"`
	Timeout  topology.Duration `yaml:"timeout"` // of one request
}

// Adapter returns the configuration of package zookeeper. It reads the password.
func (z *ZooKeeper) Adapter() (c zookeeper.Config, err error) {
	c = zookeeper.Config{Name: z.Name, Addresses: z.Addresses, Prefix: z.Prefix, User: z.User, Timeout: z.Timeout.D()}
	c.Password, err = z.Password.Read()
	if err != nil {
		return c, fmt.Errorf("password: %w", err)
	}
	return c, c.Validate()
}

// validateZooKeeper checks the ensembles. `names` are those of the other stores.
func (c *Config) validateZooKeeper(names map[string]string, report reportFunc) {
	for i := range c.ZooKeeper {
		at, z := fmt.Sprintf("zookeeper[%d]", i), &c.ZooKeeper[i]
		if _, err := z.Adapter(); err != nil {
			report(at, "%v", err)
			continue
		}
		z.Name, z.Prefix = cmp.Or(z.Name, z.Addresses[0]), cmp.Or(z.Prefix, consul.DefaultPrefix)
		z.Timeout = cmp.Or(z.Timeout, topology.Duration(zookeeper.DefaultTimeout))
		if z.Timeout < minConsulTimeout {
			report(at+".timeout", "%s is too short; expected at least %s", z.Timeout, minConsulTimeout)
		}
		if first, twice := names[z.Name]; twice {
			report(at+".name", "the name %q is already used by %s", z.Name, first)
		}
		names[z.Name] = at
	}
}

// Template is a file that this node renders from the data in a Consul.
type Template struct {
	Source        string            `yaml:"source"`      // a file, or the name of a built-in template
	Destination   string            `yaml:"destination"` // the file that is written
	Permissions   string            `yaml:"permissions"` // octal digits; default: unchanged, 0600 for a new file
	Check         []string          `yaml:"check"`       // a command; {file} is the new file
	Reload        []string          `yaml:"reload"`
	ReloadTimeout topology.Duration `yaml:"reload_timeout"`
	Env           map[string]string `yaml:"env"` // additional environment variables for the template
	HAProxySocket string            `yaml:"haproxy_socket"`
	Consul        string            `yaml:"consul"` // the name of the Consul to read from; default: the first
}

// minConsulTimeout is the shortest allowed timeout. Consul cannot be expected to answer faster.
const minConsulTimeout = topology.Duration(50 * time.Millisecond)

func (c *Config) validateStores(report reportFunc) {
	names := map[string]string{}
	for i := range c.Consul {
		at := fmt.Sprintf("consul[%d]", i)
		s := &c.Consul[i]
		if len(s.Addresses) == 0 {
			report(at+".addresses", "set at least one Consul agent address: host:port, http://…, https://… or "+
				"unix:///socket")
			continue
		}
		s.Name = cmp.Or(s.Name, s.Addresses[0])
		if first, twice := names[s.Name]; twice {
			report(at+".name", "the name %q is already used by %s", s.Name, first)
		}
		names[s.Name] = at
		for j, a := range s.Addresses {
			if err := s.Adapter(a, "").Validate(); err != nil {
				report(fmt.Sprintf("%s.addresses[%d]", at, j), "%v", err)
			}
		}
		if _, err := s.Token.Read(); err != nil {
			report(at+".token", "%v", err)
		}
		for key, file := range map[string]string{"ca": s.TLS.CAFile, "cert": s.TLS.CertFile, "key": s.TLS.KeyFile} {
			if _, err := pemfile.Read(file); file != "" && err != nil {
				report(at+".tls."+key, "%v", err)
			}
		}
		s.Prefix = cmp.Or(s.Prefix, consul.DefaultPrefix)
		s.Timeout = cmp.Or(s.Timeout, topology.Duration(consulhttp.DefaultTimeout))
		s.Wait = cmp.Or(s.Wait, topology.Duration(consulhttp.DefaultWait))
		if s.Timeout < minConsulTimeout {
			report(at+".timeout", "%s is too short; expected at least %s", s.Timeout, minConsulTimeout)
		}
	}
	c.validateZooKeeper(names, report)
	destinations := map[string]string{}
	for i := range c.Templates {
		c.validateTemplate(i, destinations, report)
	}
}

func (c *Config) validateTemplate(i int, destinations map[string]string, report reportFunc) {
	at := fmt.Sprintf("templates[%d]", i)
	t := &c.Templates[i]
	destination := filepath.Clean(t.Destination)
	if first, twice := destinations[destination]; twice {
		report(at+".destination", "%s is already the destination of %s", t.Destination, first)
	}
	destinations[destination] = at
	if len(c.Consul) == 0 {
		report(at, "templates require a `consul` section")
		return
	}
	store, ok := c.ConsulNamed(t.Consul)
	switch {
	case !ok:
		report(at+".consul", "%q is not defined in the `consul` section", t.Consul)
		return
	case len(store.Addresses) == 0:
		return // validateStores has reported this
	}
	if t.Source != "" {
		if _, err := templates.Load(t.Source); err != nil {
			report(at+".source", "%v", err)
		}
	}
	for key, path := range map[string]string{"destination": t.Destination, "haproxy_socket": t.HAProxySocket} {
		if path != "" && !filepath.IsAbs(path) {
			report(at+"."+key, "%q is not an absolute path", path)
		}
	}
	t.ReloadTimeout = cmp.Or(t.ReloadTimeout, topology.Duration(templates.DefaultCommandTimeout))
	cfg, err := t.Adapter(c, nil)
	if err != nil {
		report(at+".permissions", "%v", err)
	} else if err := cfg.Validate(); err != nil {
		report(at, "%v", err)
	}
}

// ConsulNamed returns the Consul with a name, or the first one if the name is empty.
func (c *Config) ConsulNamed(name string) (Consul, bool) {
	return xslices.Find(c.Consul, func(s Consul) bool { return s.Name == name || name == "" })
}

// Adapter returns the configuration of package consul for one agent.
func (s *Consul) Adapter(address, token string) consul.Config {
	return consul.Config{Name: s.Name, Address: address, Prefix: s.Prefix, Token: token, Services: s.Services,
		Options: s.options()}
}

// options returns what the publisher and the templates have in common.
func (s *Consul) options() consulhttp.Options {
	return consulhttp.Options{Datacenter: s.Datacenter, Namespace: s.Namespace, Partition: s.Partition, TLS: s.TLS,
		Timeout: s.Timeout.D(), Wait: s.Wait.D()}
}

// Adapter returns the configuration of package templates for one file.
func (t *Template) Adapter(c *Config, log *slog.Logger) (templates.Config, error) {
	s, _ := c.ConsulNamed(t.Consul)
	cfg := templates.Config{
		HidesOutput: true, DataDir: c.DataDir,
		Source: t.Source, Destination: t.Destination, Check: t.Check, Reload: t.Reload,
		ReloadTimeout: t.ReloadTimeout.D(), Prefix: s.Prefix, Env: t.Env,
		Socket: t.HAProxySocket, Consul: templates.Consul{Addresses: s.Addresses, Options: s.options()},
		Log: log,
	}
	if t.Permissions != "" {
		mode, err := strconv.ParseUint(t.Permissions, 8, 32)
		if err != nil {
			return cfg, fmt.Errorf("invalid mode %q; use octal digits such as \"0640\"", t.Permissions)
		}
		cfg.Permissions = fs.FileMode(mode)
	}
	return cfg, nil
}
