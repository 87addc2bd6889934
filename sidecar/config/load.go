package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Load reads and checks a configuration file. Each error names the file, the line, the key and the
// allowed values. Load reports all errors together, but it checks values only if all keys and types
// are correct.
func Load(file string) (Config, error) {
	content, err := readFile(file)
	if err != nil {
		return Config{}, fmt.Errorf("configuration: %w", err)
	}
	cfg, err := content.parse()
	cfg.File = file
	return cfg, err
}

// Parse is like Load, but for the bytes of a file. `file` only appears in errors.
func Parse(file string, raw []byte) (Config, error) { return NewContent(file, raw).parse() }

// ParseUnchecked is [Content.Unchecked] for the bytes of a file.
func ParseUnchecked(file string, raw []byte) (Config, error) {
	return NewContent(file, raw).Unchecked()
}

// Unchecked is like [Parse], but it checks only keys and types. So it works for users and programs
// that cannot read every secret.
func (c *Content) Unchecked() (Config, error) {
	cfg, _, err := c.parseKeys()
	if cfg.DataDir == InMemory {
		cfg.DataDir = ""
	}
	return cfg, err
}

// Decode fills a struct that has some of the keys of [Config]. Other keys may be wrong.
func (c *Content) Decode(part any) error {
	doc, err := c.document()
	if err != nil {
		return err
	}
	if err := doc.err(); err != nil {
		return err
	}
	doc.check(doc.root, reflect.TypeFor[Config](), "") // for the numbers in quotes
	if err := doc.err(); err != nil && doc.hasRepeatedKey {
		return err // yaml.v3 would make an error for each pair of them
	}
	return doc.root.Decode(part)
}

// Tree returns the YAML with its comments, but without aliases and merge keys, so that each key can
// be edited alone.
func (c *Content) Tree() (*yaml.Node, error) {
	_, doc, err := c.parseKeys()
	if err != nil {
		return nil, err
	}
	return doc.root, nil
}

func (c *Content) parse() (Config, error) {
	cfg, doc, err := c.parseKeys()
	if err != nil {
		return Config{}, err
	}
	cfg.validate(doc.report)
	if !c.isSavedCopy {
		validateSecretFiles(doc.secretFiles, doc.report)
	}
	if doc.err() == nil {
		cfg.validateFleet(doc.report)
	}
	if err := doc.err(); err != nil {
		return cfg, err
	}
	cfg.text, err = doc.savedText()
	return cfg, err
}

// parseKeys checks the keys and the types of a file, and decodes it. It reads no other files.
func (c *Content) parseKeys() (Config, *document, error) {
	doc, err := c.document()
	if err != nil {
		return Config{}, nil, err
	}
	doc.check(doc.root, reflect.TypeFor[Config](), "")
	doc.refuseEmptyWriters()
	if err := doc.err(); err != nil {
		return Config{}, nil, err
	}
	cfg := Default()
	if err := decode(doc.root, &cfg); err != nil {
		return Config{}, nil, fmt.Errorf("%s: %w", c.file, err)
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
		c.Policy.Servers, c.Policy.Exceptions = nil, nil
		if err := n.Decode(&c); err != nil {
			return err
		}
		// The cluster's rules come after the common ones, so they override them value by value.
		c.Policy.Servers = slices.Concat(cfg.Policy.Servers, c.Policy.Servers)
		c.Policy.Exceptions = slices.Concat(cfg.Policy.Exceptions, c.Policy.Exceptions)
		cfg.Clusters[name] = c
	}
	return nil
}
