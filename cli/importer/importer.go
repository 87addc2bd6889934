// Package importer converts the configuration file of orchestrator. The meaning of the keys is from
// the documentation of orchestrator 3.2, and of its forks by Percona and ProxySQL.
package importer

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/cli/setup"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
)

// Options contain what the file of orchestrator does not say.
type Options struct {
	Seeds      []string // [CLUSTER=]HOST:PORT
	Hostgroups []string // [CLUSTER=]WRITER/READER
	// ReadFile reads the files that the configuration names: credentials, and scripts of hooks.
	ReadFile func(name string) ([]byte, error)
	// Getenv returns the variable that a password of the form ${NAME} names; nil: none is set.
	Getenv func(name string) string
	// Discover finds a cluster with the accounts of orchestrator; nil: no server is contacted.
	Discover func(setup.Source) (*setup.Cluster, error)
}

// Kind describes what has become of a setting.
type Kind string

// The kinds.
const (
	Converted   Kind = "converted"
	Unnecessary Kind = "unnecessary"
	Unsupported Kind = "unsupported"
)

// Setting is the result for one key.
type Setting struct {
	Key  string `json:"key"`
	Kind Kind   `json:"kind"`
	Note string `json:"note"` // the key in Remora, or the reason
}

// Result is a converted file. Only YAML contains commands of hooks, which may contain passwords.
type Result struct {
	YAML     []byte    `json:"-"`
	Settings []Setting `json:"settings"` // in the order of the file
	Warnings []string  `json:"warnings"`
	Steps    []string  `json:"steps"` // what the operator has to do next
}

// conversion is one run of [Convert].
type conversion struct {
	*source
	Result
	options   Options
	file      setup.Document
	login     setup.Source       // how orchestrator logs in
	noLogin   error              // why that is not known
	notes     map[string]Setting // by key in lower case
	clusters  []cluster
	variables []string // the environment variables with secrets
}

// Convert converts the content of a file. An error in it has the form FILE:LINE:COLUMN: TEXT.
func Convert(file string, raw []byte, o Options) (Result, error) {
	c := &conversion{source: parse(file, []byte(textfile.Decode(raw))), options: o, notes: map[string]Setting{},
		Result: Result{Warnings: []string{}},
		file:   setup.NewDocument("Converted from an orchestrator configuration file. See docs/start/from-orchestrator.md.")}
	if err := cmp.Or(c.err, c.readClusters()); err != nil {
		return Result{}, err
	}
	for _, convert := range []func(){c.nodes, c.api, c.mysql, c.proxy, c.stores, c.policy, c.queries, c.servers, c.hooks,
		c.writeClusters, c.checkNeeds} {
		convert()
	}
	if c.err != nil {
		return Result{}, c.err
	}
	c.Settings = append([]Setting{}, xslices.Map(c.entries, c.describe)...)
	c.Steps = append(c.Steps,
		"Set mysql.replication_user and mysql.replication_password, so that Remora can make the old primary a replica "+
			"after a failover or switchover.",
		"List the host names or networks of your servers in discovery.allow. This allows Remora to send the "+
			"replication password to those servers, as well as to the seeds.",
		"Create the file `secrets` with mode 0600 next to the configuration file. Add a NAME=VALUE line for each of "+
			"these secrets: "+strings.Join(c.variables, ", ")+". For "+tokenVariable+", generate a new random "+
			"string.",
		"Run `remora secret new "+secretFile+"`, and copy the secret file to each node. On each node, set `node` "+
			"to that node's name.")
	var err error
	c.YAML, err = c.file.Encode()
	return c.Result, err
}

// set sets a key of the new file, such as "policy.lag.max". It converts the keys in `from`.
func (c *conversion) set(path string, value any, from ...string) {
	c.file.Set(path, value)
	c.note(Converted, path, from...)
}

// note records the result for keys. A key is unsupported if a part of its value is, and unnecessary
// only if all parts are.
func (c *conversion) note(kind Kind, note string, keys ...string) {
	for _, key := range keys {
		if old := c.notes[strings.ToLower(key)].Kind; old != Unsupported && (old == "" || kind != Unnecessary) {
			c.notes[strings.ToLower(key)] = Setting{Kind: kind, Note: note}
		}
	}
}

func (c *conversion) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// secret returns the reference to an environment variable, and asks the operator to set it.
func (c *conversion) secret(variable string) map[string]string {
	c.variables = append(c.variables, variable)
	return map[string]string{"env": variable}
}

func (c *conversion) describe(e entry) Setting {
	s, ok := c.notes[strings.ToLower(e.key)]
	if !ok {
		s = describeOther(e)
	}
	s.Key = fmt.Sprintf("%.60s", e.key)
	return s
}
