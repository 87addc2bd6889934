package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Load reads and checks a configuration file. Each error names the file, the line, the key and the
// allowed values. Load reports all errors together, but it checks values only if all keys and types
// are correct.
func Load(file string) (Config, error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return Config{}, fmt.Errorf("configuration: %w", err)
	}
	cfg, err := Parse(file, raw)
	cfg.File = file
	return cfg, err
}

// Parse is like Load, but for a text. `file` only appears in errors.
func Parse(file string, raw []byte) (Config, error) {
	cfg, doc, err := parseKeys(file, raw)
	if err != nil {
		return Config{}, err
	}
	problems := &problemList{file: file}
	report := func(path, format string, args ...any) {
		problems.add(lineOf(doc, path), "%s: %s", path, fmt.Sprintf(format, args...))
	}
	cfg.validate(report)
	if problems.err() == nil {
		cfg.validateFleet(report)
	}
	if err := problems.err(); err != nil {
		return cfg, err
	}
	removeComments(doc)
	cfg.text, err = yaml.Marshal(doc)
	return cfg, err
}

// parseKeys checks the keys and the types of a file, and decodes it. It reads no other files.
func parseKeys(file string, raw []byte) (Config, *yaml.Node, error) {
	doc, err := parseYAML(file, raw)
	if err != nil {
		return Config{}, nil, err
	}
	problems := &problemList{file: file}
	problems.check(doc, reflect.TypeFor[Config](), "")
	if err := problems.err(); err != nil {
		return Config{}, nil, err
	}
	cfg := Default()
	if err := decode(doc, &cfg); err != nil {
		return Config{}, nil, fmt.Errorf("%s: %w", file, err)
	}
	cfg.Node = cmp.Or(cfg.Node, HostName())
	cfg.Pod = topology.Pod(os.Getenv(PodVariable))
	// The sidecar and the watchdog both derive this default, so they agree without the key.
	cfg.Lease.File = cmp.Or(cfg.Lease.File, os.Getenv(LeaseFileVariable))
	if cfg.Lease.File == "" &&
		filepath.IsAbs(cfg.DataDir) {
		cfg.Lease.File = filepath.Join(cfg.DataDir, "current-lease.json")
	}
	return cfg, doc, nil
}

// PodVariable names the environment variable with the pod of this sidecar. The Helm chart sets it.
const PodVariable = "REMORA_POD"

// LeaseFileVariable names the environment variable with the default of lease.file. The systemd
// units set it.
const LeaseFileVariable = "REMORA_LEASE_FILE"

// HostName returns the name of this host without its domain; empty if it is unknown. It is the
// default of `node`.
func HostName() string {
	name, _ := os.Hostname()
	name, _, _ = strings.Cut(name, ".")
	return name
}

// parseYAML parses a file, which must contain exactly one document.
func parseYAML(file string, raw []byte) (*yaml.Node, error) {
	var doc, second yaml.Node
	dec := yaml.NewDecoder(bytes.NewReader(raw))
	switch err := dec.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, fmt.Errorf("%s: the file is empty; see the example config.yaml in the documentation", file)
	case err != nil:
		return nil, syntaxError(file, err)
	}
	switch err := dec.Decode(&second); {
	case err == nil:
		return nil, fmt.Errorf("%s:%d: a second YAML document starts here (after ---); only one is allowed", file,
			second.Line)
	case !errors.Is(err, io.EOF):
		return nil, syntaxError(file, err)
	}
	return &doc, nil
}

var (
	yamlLine = regexp.MustCompile(`^yaml: line (\d+): `)
	// yamlGrammar matches errors whose line number yaml.v3 counts from 0 instead of 1.
	yamlGrammar = regexp.MustCompile(`did not find expected (node content|key|'|,|<)`)
)

// syntaxError changes an error of yaml.v3 to the format of all other errors.
func syntaxError(file string, err error) error {
	text := err.Error()
	if strings.HasPrefix(text, "yaml: unknown anchor") {
		// The error of the parser contains the name, which could be a secret at the wrong place.
		return fmt.Errorf("%s: invalid YAML: a value starts with * but is not an alias; put it in quotes", file)
	}
	line := 1 // the parser omits the number of the first line
	if m := yamlLine.FindStringSubmatch(text); m != nil {
		line, _ = strconv.Atoi(m[1])
		if yamlGrammar.MatchString(text) {
			line++
		}
		text = text[len(m[0]):]
	}
	return fmt.Errorf("%s:%d: not YAML: %s", file, line, strings.TrimPrefix(text, "yaml: "))
}

// decode decodes the file twice, because the policy of each cluster starts as a copy of the common
// policy. The first pass reads everything, the second one only the clusters.
func decode(doc *yaml.Node, cfg *Config) error {
	if err := doc.Decode(cfg); err != nil {
		return err
	}
	var names struct {
		Clusters map[string]yaml.Node `yaml:"clusters"`
	}
	if err := doc.Decode(&names); err != nil {
		return err
	}
	for name, n := range names.Clusters {
		c := Cluster{Policy: cfg.Policy, Mode: cfg.Mode}
		c.Policy.Servers = nil
		if err := n.Decode(&c); err != nil {
			return err
		}
		// The cluster's rules come after the common ones, so they override them value by value.
		c.Policy.Servers = slices.Concat(cfg.Policy.Servers, c.Policy.Servers)
		cfg.Clusters[name] = c
	}
	return nil
}
