package doctor

import (
	"fmt"
	"path"
	"slices"

	"github.com/remora-ha/remora/failover/model/phrase"
)

// These limit a [Setup]. A larger one is not compared.
const (
	MaxSetupUsers = 2000
	MaxSetupRules = 2000
)

// Setup describes the users and the query rules that a ProxySQL has at runtime. It contains no
// password and no text of a rule. It is only for sidecars: whoever also has the key of its
// fingerprints can guess passwords.
type Setup struct {
	Declared Declared    `json:"declared,omitzero"`
	Users    []SetupUser `json:"users,omitempty"`
	Rules    []SetupRule `json:"rules,omitempty"` // in their order, without Remora's own
}

// Declared are the differences of a proxy that a person has declared as intended.
type Declared struct {
	// Group names the proxies that must be equal.
	Group string `json:"group,omitempty" yaml:"group"`
	// LocalUsers are shell patterns of the users that may be extra, missing or different.
	LocalUsers []string `json:"local_users,omitempty" yaml:"local_users,omitempty"`
	// LocalRules are the IDs of such query rules.
	LocalRules []int `json:"local_rules,omitempty" yaml:"local_rules,omitempty"`
	// ReadOnlyUsers are shell patterns of the users whose writes need not reach the primary.
	ReadOnlyUsers []string `json:"read_only_users,omitempty" yaml:"read_only_users,omitempty"`
}

// Validate returns an error if a declaration is invalid, or too large to be sent to the leader.
func (d *Declared) Validate() error {
	const mostEntries, longestText = 100, 200
	patterns := slices.Concat(d.LocalUsers, d.ReadOnlyUsers)
	if len(patterns) > mostEntries || len(d.LocalRules) > mostEntries || len(d.Group) > longestText {
		return fmt.Errorf("the limits are %d patterns, %[1]d rules, and %d bytes for a name", mostEntries, longestText)
	}
	for _, pattern := range patterns {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" || len(pattern) > longestText {
			return fmt.Errorf("%.60q is not a name or a shell pattern such as report_*", pattern)
		}
	}
	return nil
}

// SetupUser is a row of mysql_users.
type SetupUser struct {
	Name  string `json:"name"`
	Group int    `json:"group"` // its default hostgroup
	// Password and Attributes are keyed fingerprints; empty if they were not read.
	Password   string `json:"password,omitempty"`
	Attributes string `json:"attributes,omitempty"`
	// IsSalted is true if the same password can have another fingerprint.
	IsSalted bool `json:"is_salted,omitempty"`
	// Options is a fingerprint of the columns in [UserOptions].
	Options string `json:"options"`
	// Destinations are where its statements certainly go, whatever the session is.
	Destinations []Destination `json:"to,omitempty"`
}

// UserOptions are the other columns of mysql_users that must be equal. A limit of connections
// depends on the host.
var UserOptions = []string{"default_schema", "schema_locked", "transaction_persistent", "fast_forward", "use_ssl"}

// Verbs are the first words of the statements that are followed through the rules. All but the
// first one need the primary.
var Verbs = []string{"SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "CREATE", "ALTER", "DROP", "TRUNCATE"}

// VerbSet has one bit for each of the [Verbs].
type VerbSet uint

// Reads is the set that has only SELECT.
const Reads VerbSet = 1

func (s VerbSet) String() string {
	var words []string
	for n, verb := range Verbs {
		if s&(1<<n) != 0 {
			words = append(words, verb)
		}
	}
	return phrase.List(words)
}

// Destination is the hostgroup that gets some statements of a user.
type Destination struct {
	Verbs VerbSet `json:"verbs"`
	Group int     `json:"group"`
	// Rule is the query rule that chooses it; nil: it is the default of the user.
	Rule *int `json:"rule,omitempty"`
	// NamesUser is true if that rule is only for this user.
	NamesUser bool `json:"names_user,omitempty"`
	// IsSpecific is true if that rule matches only some of these statements, as for one table.
	IsSpecific bool `json:"is_specific,omitempty"`
	// IsEmpty is true if the hostgroup has no servers.
	IsEmpty bool `json:"is_empty,omitempty"`
}

// SetupRule is a row of mysql_query_rules.
type SetupRule struct {
	ID    int  `json:"id"`
	Group *int `json:"group,omitempty"` // its destination
	// Sum is a fingerprint of all columns that change what it does.
	Sum string `json:"sum"`
}

// NodeSetup is the setup of one node's proxy.
type NodeSetup struct {
	Node    string
	IsAgent bool
	// Serves reports whether the proxy routes a cluster; nil: it routes all.
	Serves func(cluster string) bool
	// Setup is nil if it is unknown. Error says why.
	*Setup
	Error string
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches || pattern == name
	})
}
