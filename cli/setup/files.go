package setup

import (
	"cmp"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/sidecar/config"
)

// The names of the files.
const (
	ConfigFile   = "config.yaml"
	AccountsFile = "accounts.sql"
	proxyFile    = "proxysql"
	keysFile     = "keys.pem"
)

// shared are the files that every node needs.
var shared = []string{ConfigFile, "secret", "mysql", "replication", proxyFile, keysFile}

// Files are the files of a node. They contain secrets.
type Files struct {
	Dir      string            `json:"dir"` // absolute
	Contents map[string]string `json:"contents"`
}

// Place is what differs between the nodes.
type Place struct {
	Dir, DataDir, LeaseFile string
	Proxy                   string // host:port of the admin interface; empty: unchanged
	ProxyLogin              Account
}

// Fleet describes a new fleet.
type Fleet struct {
	Nodes      []config.Node // the first one is this host
	Cluster    string
	Hostgroups topology.Hostgroups
	Accounts   accounts.New
}

// Accounts returns Remora's accounts for the cluster, with new passwords.
func (c *Cluster) Accounts(name, host string) accounts.New {
	// The suffix satisfies password policies. A replication password has at most 32 characters.
	password := func() string { return rand.Text() + "a-7" }
	return accounts.New{User: name, Password: password(), ReplicationUser: name + "_repl",
		ReplicationPassword: password(), Host: host,
		Servers: xslices.Map(c.Servers, func(s *Server) *topology.State { return s.state })}
}

// Durability is the chosen one, or else the default.
func (c *Cluster) Durability() string {
	return cmp.Or(c.ChosenDurability, string(policy.Default().Durability))
}

// NewFleet returns the files of the first node of a fleet that observes the cluster.
func NewFleet(c *Cluster, f Fleet, p Place) (Files, error) {
	files := Files{Dir: p.Dir, Contents: map[string]string{
		"secret": access.NewSecret() + "\n", "mysql": f.Accounts.Password + "\n",
		"replication": f.Accounts.ReplicationPassword + "\n",
		AccountsFile:  accountsText(f.Accounts),
	}}
	secret := func(name string) *yaml.Node { return inline(map[string]string{"file": filepath.Join(p.Dir, name)}) }
	file := NewDocument("Written by `remora init`. For all settings, see docs/reference/configuration.md.")
	doc := file.root
	file.SetNodes(f.Nodes, 0)
	set(doc, "secret", secret("secret"))
	set(doc, "mysql.user", f.Accounts.User)
	set(doc, "mysql.password", secret("mysql"))
	set(doc, "mysql.replication_user", f.Accounts.ReplicationUser)
	set(doc, "mysql.replication_password", secret("replication"))
	set(doc, "mysql.tls.mode", c.config.TLS.Mode)
	keys, err := c.publicKeys()
	if err := cmp.Or(err, checkAddresses(c, f.Nodes)); err != nil {
		return files, err
	}
	if keys != "" {
		files.Contents[keysFile] = keys
		key := "mysql.tls.ca"
		if c.source.CA == "" {
			key = "mysql.public_keys"
		}
		set(doc, key, filepath.Join(p.Dir, keysFile))
		set(doc, "mysql.replication_tls", "on")
	}
	files.place(doc, p)
	file.Set("discovery.allow", inline(c.allowed()))
	file.Observe(NewCluster{Name: f.Cluster, Hostgroups: f.Hostgroups, Found: c})
	return files, files.encode(doc)
}

// publicKeys returns the certificates of the CA, or else those of the members. The file of a CA may
// also contain its private key, which must not be copied.
func (c *Cluster) publicKeys() (keys string, err error) {
	if c.source.CA == "" {
		return xslices.Join(c.Servers, "", func(s *Server) string {
			// The address lets a person find the key of a server that was replaced.
			return phrase.When(len(s.certificate) > 0, "# %s\n%s", s.Addr, s.certificate)
		}), nil
	}
	text, err := login.ReadPEM(c.source.CA)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			keys += string(pem.EncodeToMemory(block))
		}
	}
	return keys, err
}

// checkAddresses refuses a mix of loopback and other addresses, because all nodes use the same
// ones.
func checkAddresses(c *Cluster, nodes []config.Node) error {
	all := slices.Concat(xslices.Map(c.Servers, func(s *Server) string { return string(s.Addr) }),
		xslices.Map(nodes, func(n config.Node) string { return n.API }))
	if local := xslices.Filter(all, IsLoopback); len(local) > 0 && len(local) < len(all) {
		return fmt.Errorf("other hosts cannot reach the loopback address %s; nothing was changed\n"+
			"use addresses that every node can reach; check --server, --address and ProxySQL's mysql_servers", local[0])
	}
	return nil
}

// Read returns the files that another node needs.
func Read(dir string) (Files, error) {
	files := Files{Dir: dir, Contents: map[string]string{}}
	for _, name := range shared {
		text, err := readShared(dir, name)
		if err == nil {
			files.Contents[name] = text
		} else if name == ConfigFile || !errors.Is(err, fs.ErrNotExist) {
			return files, err
		}
	}
	return files, nil
}

// readShared returns a file as text that JSON can carry without changing its meaning.
func readShared(dir, name string) (string, error) {
	file := filepath.Join(dir, name)
	switch name {
	case ConfigFile:
		text, err := textfile.Read(file, config.MaxFileSize)
		if err == nil && !textfile.IsText(text) { // that is harmless only in comments
			_, err = config.ParseUnchecked(file, []byte(text))
		}
		return strings.ToValidUTF8(text, "?"), err
	case keysFile:
		raw, err := login.ReadPEM(file)
		return strings.ToValidUTF8(string(raw), "?"), err
	}
	secret, err := textfile.ReadBytes(file, config.MaxSecretSize)
	if err == nil && !utf8.Valid(secret) {
		err = fmt.Errorf("%s is not UTF-8 text, so the export would change it; copy the files to the other node "+
			"instead", file)
	}
	return string(secret), err
}

// Config returns the configuration in the files, without reading its secrets.
func (f Files) Config() (config.Config, error) {
	for name := range f.Contents {
		if !slices.Contains(shared, name) && name != AccountsFile {
			return config.Config{}, fmt.Errorf("unexpected file %.50q", name)
		}
	}
	return config.ParseUnchecked(ConfigFile, []byte(f.Contents[ConfigFile]))
}

// ProxyPassword returns the password of ProxySQL's admin interface.
func (f Files) ProxyPassword() string { return strings.TrimRight(f.Contents[proxyFile], "\r\n") }

// ForNode converts the files of another node. If their `nodes` do not list the node, it joins the
// running fleet.
func (f Files) ForNode(self config.Node, p Place) (Files, error) {
	cfg, err := f.Config()
	if err != nil {
		return f, err
	}
	doc, err := config.NewContent(ConfigFile, []byte(f.Contents[ConfigFile])).Tree()
	if err != nil {
		return f, err
	}
	move(doc, f.Dir, p.Dir)
	files := Files{Dir: p.Dir, Contents: maps.Clone(f.Contents)}
	set(doc, "node", self.Name)
	if i := slices.Index(cfg.NodeNames(), self.Name); i >= 0 {
		cfg.Nodes[i] = self
	} else {
		set(doc, "join", inline(append(xslices.Map(cfg.Nodes, func(n config.Node) string { return n.API }), cfg.Join...)))
		cfg.Nodes = []config.Node{self}
		remove(doc, "clusters") // the fleet has them; new clusters inherit `mode` and `policy`
	}
	set(doc, "nodes", xslices.Map(cfg.Nodes, nodeEntry))
	if files.place(doc, p); self.Witness {
		remove(doc, "proxysql")
		delete(files.Contents, proxyFile)
	}
	return files, files.encode(doc)
}

func (f Files) place(doc *yaml.Node, p Place) {
	f.Contents[proxyFile] = p.ProxyLogin.Password + "\n"
	set(doc, "proxysql.admin", p.Proxy)
	set(doc, "proxysql.user", p.ProxyLogin.User)
	set(doc, "proxysql.password", inline(map[string]string{"file": filepath.Join(p.Dir, proxyFile)}))
	set(doc, "data_dir", p.DataDir)
	set(doc, "lease.file", p.LeaseFile)
}

func (f Files) encode(doc *yaml.Node) error {
	text, err := Document{doc}.Encode()
	f.Contents[ConfigFile] = string(text)
	return err
}

// CheckUnused returns an error if the directory already has a file that Write could create.
func CheckUnused(dir string) error {
	for _, name := range append(slices.Clone(shared), AccountsFile) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s already exists, and may be in use; nothing was changed\n"+
				"to add a cluster, run `remora cluster add`; to start over, move the files out of "+
				"%s", filepath.Join(dir, name), dir)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w\nuse sudo, or choose another directory with --dir", err)
		}
	}
	return nil
}

// Write creates the files and checks the configuration. After an error, none of them remains. It
// never replaces a file. If root calls it, the group `remora` can read what the sidecar needs.
func (f Files) Write() (err error) {
	group := -1
	if g, err := user.LookupGroup("remora"); err == nil && os.Geteuid() == 0 {
		group, _ = strconv.Atoi(g.Gid)
	}
	var created []string
	defer func() {
		for i := 0; err != nil && i < len(created); i++ {
			err = errors.Join(err, os.Remove(created[i]))
		}
	}()
	if err := os.MkdirAll(f.Dir, 0o755); err != nil { //nolint:gosec // the sidecar's user must enter it
		return err
	}
	for name, text := range f.Contents {
		file, err := os.OpenFile(filepath.Join(f.Dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		created = append(created, file.Name())
		if _, err = file.WriteString(text); group >= 0 && name != AccountsFile {
			err = errors.Join(err, file.Chown(0, group), file.Chmod(0o640))
		}
		if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	_, err = config.Load(filepath.Join(f.Dir, ConfigFile))
	return err
}
