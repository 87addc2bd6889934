package explore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/test/lab"
)

// Scenario is an environment and what happens in it. docs/internals/exploration.md describes its
// file.
type Scenario struct {
	// Name is the file name without its extension, or "seed-N".
	Name string `yaml:"-"`
	// File is the path from which it was loaded; empty for a generated scenario.
	File        string      `yaml:"-"`
	Environment Environment `yaml:"environment,flow"`
	Steps       []Step      `yaml:"steps"`
	// Length makes it a soak, which ends with the first "heal" after this time, and uses real disks.
	Length time.Duration `yaml:"length,omitempty"`
}

// Environment describes an installation. The zero value has three servers of the default flavor
// with durable disks, `durability: async`, and one node whose ProxySQL follows
// docs/start/empty-servers.md.
type Environment struct {
	Version lab.Version `yaml:"version,omitempty"`
	// ReplicaVersion is the version of all servers except db0; empty for Version.
	ReplicaVersion lab.Version `yaml:"replica_version,omitempty"`
	Servers        int         `yaml:"servers,omitempty"` // 2 to 5
	// Chain lets the last server replicate from db1.
	Chain    bool `yaml:"chain,omitempty"`
	SemiSync bool `yaml:"semi_sync,omitempty"`
	// OwnSemiSync enables semi-sync by hand, whatever the policy is. A restart of the primary ends it.
	OwnSemiSync bool `yaml:"own_semi_sync,omitempty"`
	// FastDisks sets sync_binlog=0 and innodb_flush_log_at_trx_commit=2.
	FastDisks bool `yaml:"fast_disks,omitempty"`
	// ServerDefaults restores the servers' own defaults for timeouts, limits and name resolution.
	ServerDefaults bool `yaml:"server_defaults,omitempty"`
	// Applications adds clients that write to tables in the styles of real applications.
	Applications bool `yaml:"applications,omitempty"`
	// NativePassword gives the application mysql_native_password, as after an upgrade of MySQL.
	NativePassword bool `yaml:"native_password,omitempty"`
	DNS            bool `yaml:"dns,omitempty"`
	TLS            bool `yaml:"tls,omitempty"`
	Appliers       int  `yaml:"appliers,omitempty"`
	// Delay is the time of a round trip between two hosts.
	Delay time.Duration `yaml:"delay,omitempty"`
	// Nodes is the number of hosts with a sidecar, a watchdog, a ProxySQL and clients: 1 or 3.
	Nodes int `yaml:"nodes,omitempty"`
	// SharedHosts puts each node on the host of a server: sidecar1 with db0, and so on. A fault of a
	// host or of its network then strikes both.
	SharedHosts bool `yaml:"shared_hosts,omitempty"`
	// ProxySQL is empty, "usual" (monitor, servers, weights, lag limits) or "cluster" (the same in a
	// ProxySQL Cluster).
	ProxySQL  string `yaml:"proxysql,omitempty"`
	NoDataDir bool   `yaml:"no_data_dir,omitempty"`
	// Policy contains further keys of the cluster's policy, such as "anti_flap: 0s".
	Policy string `yaml:"policy,omitempty"`
	// Options are further arguments of all servers.
	Options string `yaml:"options,omitempty"`
}

const (
	usualProxySQL     = "usual"
	clusteredProxySQL = "cluster"
)

func (e Environment) servers() int { return cmp.Or(e.Servers, 3) }
func (e Environment) nodes() int   { return cmp.Or(e.Nodes, 1) }

// version returns the version of a server.
func (e Environment) version(server int) lab.Version {
	if server > 0 && e.ReplicaVersion != "" {
		return e.ReplicaVersion
	}
	return cmp.Or(e.Version, lab.Version(lab.DefaultFlavor()))
}

func (e Environment) validate() error {
	isKnown := func(v lab.Version) bool { return v == "" || v == "mysql" || slices.Contains(lab.Versions, v) }
	switch {
	case !isKnown(e.Version) || !isKnown(e.ReplicaVersion):
		return fmt.Errorf("a version must be mysql or one of %v", lab.Versions)
	case e.ReplicaVersion != "" && e.ReplicaVersion.Flavor() != e.Version.Flavor():
		return errors.New("replica_version needs a version of the same flavor")
	case e.servers() < 2 || e.servers() > 5:
		return errors.New("servers must be between 2 and 5")
	case e.Chain && e.servers() < 3:
		return errors.New("a chain needs at least 3 servers")
	case e.nodes() != 1 && e.nodes() != 3:
		return errors.New("nodes must be 1 or 3")
	case !slices.Contains([]string{"", usualProxySQL, clusteredProxySQL}, e.ProxySQL):
		return errors.New("proxysql must be usual or cluster")
	case e.Delay < 0 || e.Appliers < 0:
		return errors.New("delay and appliers must not be negative")
	}
	return nil
}

// Step is one line of a scenario: "[and] ACTION [TARGET] [for DURATION] [TEXT]".
type Step struct {
	// AtOnce ("and") starts the step without the usual pause after the previous one.
	AtOnce bool
	Action string
	// Target names components by number or role; commas separate several.
	Target string
	// For is how long a fault lasts while the next steps run. 0: until a step or the test ends it.
	For  time.Duration
	Text string
}

func (s Step) String() string {
	words := []string{"", s.Action, s.Target, "", s.Text}
	if s.AtOnce {
		words[0] = "and"
	}
	if s.For > 0 {
		words[3] = "for " + s.For.String()
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

// ParseStep is the opposite of [Step.String].
func ParseStep(line string) (s Step, err error) {
	line, s.AtOnce = strings.CutPrefix(strings.TrimSpace(line), "and ")
	next := func() (word string) {
		word, line, _ = strings.Cut(strings.TrimSpace(line), " ")
		return word
	}
	s.Action = next()
	a, found := actions[s.Action]
	if !found {
		return s, fmt.Errorf("the action %q does not exist: see `make explore ARGS=-list`", s.Action)
	}
	if a.targets != 0 {
		s.Target = next()
		if s.Target == "" {
			return s, fmt.Errorf("%s needs a target: %s", s.Action, a.targets)
		}
	}
	if a.lasts && strings.HasPrefix(line, "for ") {
		next()
		s.For, err = time.ParseDuration(next())
		if err != nil || s.For <= 0 {
			return s, errors.New(`"for" needs a positive duration, such as 5s`)
		}
	}
	s.Text = strings.TrimSpace(line)
	switch {
	case s.Text != "" && a.text == "":
		return s, fmt.Errorf("%s does not take %q", s.Action, s.Text)
	case s.Text == "" && a.text != "":
		return s, fmt.Errorf("%s needs %s", s.Action, a.text)
	case a.text == durationText:
		_, err = time.ParseDuration(s.Text)
	case a.text == fileText && serverFiles[s.Text] == nil:
		err = fmt.Errorf("%s needs %s", s.Action, a.text)
	case a.text == portText && !slices.Contains([]string{"db", "proxy", "api", "raft"}, s.Text), a.text == accountText &&
		s.Text != lab.RemoraUser.Name && s.Text != lab.ReplUser.Name:
		err = fmt.Errorf("%s needs %s", s.Action, a.text)
	}
	return s, err
}

// MarshalYAML writes the step as one line.
func (s Step) MarshalYAML() (any, error) { return s.String(), nil }

// UnmarshalYAML reads the step from one line.
func (s *Step) UnmarshalYAML(node *yaml.Node) (err error) {
	if node.Kind != yaml.ScalarNode {
		return fmt.Errorf("line %d: a step is one line of text; put it in quotes if it contains a colon", node.Line)
	}
	*s, err = ParseStep(node.Value)
	if err != nil {
		return fmt.Errorf("line %d: %w", node.Line, err)
	}
	return nil
}

// Validate checks the environment, and that each target exists in it and fits its action.
func (s Scenario) Validate() error {
	if err := s.Environment.validate(); err != nil {
		return err
	}
	for _, step := range s.Steps {
		if !s.Environment.DNS && (step.Action == "silence-dns" || step.Action == "change-address") {
			return fmt.Errorf("%s needs `dns: true`", step.Action)
		}
		if step.Target == "" {
			continue
		}
		for name := range strings.SplitSeq(step.Target, ",") {
			kind, _ := selectTargets(name, s.Environment, roles{oldPrimary: -1})
			if allowed := actions[step.Action].targets; kind&allowed == 0 {
				return fmt.Errorf("%s: %q is not a %s of this environment, which has servers: %d and nodes: %d",
					step, name, allowed, s.Environment.servers(), s.Environment.nodes())
			}
		}
	}
	return nil
}

// String returns the text of the scenario's file.
func (s Scenario) String() string {
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	_ = encoder.Encode(s) // all fields can be encoded
	return text.String()
}

// Parse reads the text of a scenario file. Unknown keys, actions and targets are errors.
func Parse(text []byte) (s Scenario, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&s); err != nil {
		return s, err
	}
	return s, s.Validate()
}

// Load reads a scenario file.
func Load(path string) (Scenario, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Scenario{}, err
	}
	s, err := Parse(text)
	if err != nil {
		return s, fmt.Errorf("read the scenario %s: %w", path, err)
	}
	s.File, s.Name = path, strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	return s, nil
}

// LoadAll reads a scenario file, all those of a directory, or those of a list. A list is a .txt
// file with one relative path in each line.
func LoadAll(path string) (all []Scenario, err error) {
	files, err := scenarioFiles(path)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		s, err := Load(file)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no scenario", path)
	}
	return all, nil
}

func scenarioFiles(path string) (files []string, err error) {
	if filepath.Ext(path) == ".txt" {
		return listedFiles(path)
	}
	err = filepath.WalkDir(path, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && (file == path || filepath.Ext(file) == ".yaml") {
			files = append(files, file)
		}
		return err
	})
	return files, err
}

func listedFiles(list string) (files []string, err error) {
	text, err := os.ReadFile(list)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			files = append(files, filepath.Join(filepath.Dir(list), line))
		}
	}
	return files, err
}

// needs returns the features that the steps use.
func (s Scenario) needs() (all feature) {
	for _, step := range s.Steps {
		all |= actions[step.Action].needs
	}
	return all
}
