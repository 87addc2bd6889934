package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ClonePolicy specifies how Remora replaces all data of a server.
type ClonePolicy struct {
	// Command names an entry of `commands` in the file of each node. If it is empty, Remora uses the
	// CLONE statement of MySQL. MariaDB has no such statement.
	Command string   `yaml:"command" json:"command,omitempty"`
	Timeout Duration `yaml:"timeout" json:"timeout"`
}

// CloneOrder contains the values for a clone command, or without Donor for a restart command.
type CloneOrder struct {
	Cluster                string
	Server, Donor, Primary topology.Addr
}

// values returns the placeholders of a clone command with their values. They need no quoting,
// because addresses contain no special characters of the shell.
func (o CloneOrder) values() map[string]string {
	v := map[string]string{"cluster": o.Cluster}
	for name, a := range map[string]topology.Addr{"server": o.Server, "donor": o.Donor, "primary": o.Primary} {
		if a != "" {
			v[name], v[name+"Host"], v[name+"Port"] = string(a), a.Host(), strconv.Itoa(a.Port())
		}
	}
	return v
}

// Expand replaces the placeholders of a clone command.
func (o CloneOrder) Expand(command string) string {
	for name, value := range o.values() {
		command = strings.ReplaceAll(command, "{"+name+"}", value)
	}
	return command
}

// Environment returns the same values as environment variables, such as REMORA_SERVER_HOST.
func (o CloneOrder) Environment() []string {
	var env []string
	for name, value := range o.values() {
		upper := regexp.MustCompile(`[A-Z]`).ReplaceAllString(name, "_$0")
		env = append(env, "REMORA_"+strings.ToUpper(upper)+"="+value)
	}
	slices.Sort(env)
	return env
}

var clonePlaceholder = regexp.MustCompile(`(^|[^$])\{([A-Za-z]+)\}`)

func (c *ClonePolicy) validate(bad func(key string, value any, allowed string)) {
	if c.Timeout <= 0 {
		bad("clone.timeout", c.Timeout, "more than 0s")
	}
	if unknown := (CloneOrder{Server: "a:1", Donor: "a:1",
		Primary: "a:1"}).UnknownPlaceholder(c.Command); unknown != "" {
		bad("clone.command", unknown, "{cluster}, {server}, {donor} or {primary}; the last three also accept the "+
			"suffix Host or Port, as in {serverHost}")
	}
}

// UnknownPlaceholder returns the first placeholder of a command that has no value; empty if there
// is none.
func (o CloneOrder) UnknownPlaceholder(command string) string {
	for _, m := range clonePlaceholder.FindAllStringSubmatch(command, -1) {
		if _, ok := o.values()[m[2]]; !ok {
			return fmt.Sprintf("{%s}", m[2])
		}
	}
	return ""
}
