package importer

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/textfile"
	"github.com/remora-ha/remora/internal/xslices"
)

const primaryFilters, intermediateFilters = "RecoverMasterClusterFilters", "RecoverIntermediateMasterClusterFilters"

func (c *conversion) matchesAll(key string) bool {
	return slices.ContainsFunc(c.list(key), func(filter string) bool { return filter == "*" || filter == ".*" })
}

// matches reports whether filters select a cluster.
func (c *conversion) matches(key string, x cluster) bool {
	return c.matchesAll(key) || slices.ContainsFunc(c.list(key), x.isSelectedBy)
}

// isSelectedBy reports whether a filter selects the cluster. A filter is its alias, alias=ALIAS,
// alias~=REGEXP, or a regular expression for the address of its primary, for which this uses the
// seeds.
func (x cluster) isSelectedBy(filter string) bool {
	subjects := xslices.Map(x.seeds, func(a topology.Addr) string { return string(a) })
	pattern, isForAlias := strings.CutPrefix(filter, "alias~=")
	if isForAlias {
		subjects = []string{x.name}
	}
	re, err := regexp.Compile(pattern)
	return strings.TrimPrefix(filter, "alias=") == x.name || (err == nil && slices.ContainsFunc(subjects, re.MatchString))
}

func (c *conversion) policy() {
	mode := policy.Manual
	if c.matchesAll(primaryFilters) {
		mode = policy.Automatic
	}
	c.set("policy.failover", mode, primaryFilters)
	c.set("policy.repair.orphans", c.matchesAll(intermediateFilters), intermediateFilters)
	for _, x := range []struct{ key, path, unit string }{
		{"RecoveryPeriodBlockMinutes", "policy.anti_flap", "m"}, {"RecoveryPeriodBlockSeconds", "policy.anti_flap", "s"},
		{"ReasonableReplicationLagSeconds", "policy.lag.max", "s"}, {"FailMasterPromotionOnLagMinutes", "policy.lag.max", "m"},
	} {
		const longest = 1_000_000
		if n := c.number(x.key); n > longest {
			c.invalid(x.key, fmt.Sprint("at most ", longest))
		} else if n > 0 {
			c.set(x.path, fmt.Sprint(n, x.unit), x.key)
		}
	}
	if c.number("FailMasterPromotionOnLagMinutes") > 0 {
		c.set("policy.lag.if_all_lagging", "fail")
	}
	c.crossingRule("policy.data_center.cross", "PreventCrossDataCenterMasterFailover")
	c.crossingRule("policy.data_center.cross_region", "PreventCrossRegionMasterFailover")
	const applyKey = "ApplyMySQLPromotionAfterMasterFailover"
	if _, isSet := c.find(applyKey); isSet && !c.flag(applyKey) {
		c.note(Unsupported, "Remora always makes the new primary writable", applyKey)
	}
}

func (c *conversion) queries() {
	for _, x := range [][2]string{
		{"SlaveLagQuery", "heartbeat.lag_query"}, {"ReplicationLagQuery", "heartbeat.lag_query"},
		{"DetectDataCenterQuery", "queries.data_center"}, {"DetectRegionQuery", "queries.region"},
		{"DetectPromotionRuleQuery", "queries.promotion"}, {"DetectInstanceAliasQuery", "queries.alias"},
	} {
		trial := policy.Default()
		trial.Queries.Alias = strings.TrimRight(c.text(x[0]), "; ")
		if trial.Queries.Alias == "" {
			continue
		}
		if trial.Validate() != nil {
			c.note(Unsupported, "policy."+x[1]+" must be a single SELECT statement", x[0])
		} else {
			c.set("policy."+x[1], trial.Queries.Alias, x[0])
		}
	}
}

// simpleRegexp matches the regular expressions that a shell pattern can replace.
var simpleRegexp = regexp.MustCompile(`^(\^?)((?:[\w:-]|\\\.|\[\.\]|\.\*?)+)(\$?)$`)

func (c *conversion) servers() {
	var rules []policy.ServerRule
	for _, key := range []string{"PromotionIgnoreHostnameFilters", "DiscoveryIgnoreHostnameFilters",
		"DiscoveryIgnoreReplicaHostnameFilters", "DiscoveryIgnoreMasterHostnameFilters"} {
		for n, filter := range c.list(key) {
			parts := simpleRegexp.FindStringSubmatch(filter)
			if parts == nil {
				c.note(Unsupported, fmt.Sprintf("filter %d cannot be converted to a shell pattern; add an equivalent rule "+
					"to policy.servers manually", n+1), key)
				continue
			}
			r := policy.ServerRule{Ignore: strings.HasPrefix(key, "Discovery"), Match: phrase.When(parts[1] == "", "*") +
				strings.NewReplacer(`\.`, ".", "[.]", ".", ".*", "*", ".", "?").Replace(parts[2]) +
				phrase.When(parts[3] == "", "*")}
			if !r.Ignore {
				r.Promotion = policy.MustNot
			}
			rules = append(rules, r)
			c.note(Converted, "policy.servers", key)
		}
	}
	if len(rules) > 0 {
		c.set("policy.servers", rules)
	}
}

// hookKeys are the lists of hooks in the order in which orchestrator runs them. It also runs the
// hooks of a failover in a planned switch.
var hookKeys = []struct {
	key, name string
	points    []policy.HookPoint
}{
	{"OnFailureDetectionProcesses", "detection", []policy.HookPoint{policy.OnDetection}},
	{"PreGracefulTakeoverProcesses", "pre-takeover", []policy.HookPoint{policy.BeforeSwitchover}},
	{"PreFailoverProcesses", "pre-failover", []policy.HookPoint{policy.BeforeFailover, policy.BeforeSwitchover,
		policy.BeforeIntermediate}},
	{"PostMasterFailoverProcesses", "post-master", []policy.HookPoint{policy.AfterFailover, policy.AfterSwitchover}},
	{"PostIntermediateMasterFailoverProcesses", "post-intermediate", []policy.HookPoint{policy.AfterIntermediate}},
	{"PostFailoverProcesses", "post-failover", []policy.HookPoint{policy.AfterFailover, policy.AfterSwitchover,
		policy.AfterIntermediate}},
	{"PostGracefulTakeoverProcesses", "post-takeover", []policy.HookPoint{policy.AfterSwitchover}},
	{"PostUnsuccessfulFailoverProcesses", "unsuccessful", []policy.HookPoint{policy.OnFailure}},
}

func (c *conversion) hooks() {
	lists := map[policy.HookPoint][]policy.Hook{}
	shell := cmp.Or(c.text("ProcessesShellCommand"), "bash")
	if len(shell) > maxShellLength {
		c.invalid("ProcessesShellCommand", fmt.Sprintf("a shorter path: the limit is %d bytes", maxShellLength))
		return
	}
	for _, x := range hookKeys {
		for n, line := range c.list(x.key) {
			name := fmt.Sprintf("%s-%d", x.name, n+1)
			if !c.defineHook(x.key, name, line, shell) {
				continue
			}
			c.note(Converted, "policy.hooks: "+phrase.List(x.points), x.key)
			for _, p := range x.points {
				if len(lists[p]) == policy.MaxHooks {
					c.note(Unsupported, fmt.Sprintf("policy.hooks.%s allows at most %d hooks; combine them into one "+
						"script", p, policy.MaxHooks), x.key)
					continue
				}
				lists[p] = append(lists[p], policy.Hook{Command: name})
				c.set("policy.hooks."+string(p), lists[p])
			}
		}
	}
	if len(lists) > 0 {
		c.Steps = append(c.Steps, "Review the hooks. They run with the limited permissions of Remora's service. Remora "+
			"kills a hook after 10 s unless you change policy.hooks.timeout. Local users can see a running command, so "+
			"move any passwords from the commands into files. See docs/optional/hooks.md.")
	}
	for _, hook := range lists[policy.BeforeFailover] {
		c.warn("Hook %s stops every failover if it fails, and the service cannot write to directories such as "+
			"/var/log. Test the hook with `remora hooks test`, or set `may_fail: true` for it.", hook.Command)
	}
}

var (
	editsProxy = regexp.MustCompile(`(?i)proxysql|mysql_servers|\b6032\b`)
	scriptPath = regexp.MustCompile(`(?:^|\s)(/[\w./-]+)`)
	// portable matches the command lines that all shells treat in the same way.
	portable    = regexp.MustCompile(`^(?:[\w /.,:;=@%+>|-]|\{\w+\}|'[^'\\]*'|"[^"\\$]*"| &$|&&|2>&1)*$`)
	bashBuiltin = regexp.MustCompile(`\b(source|echo -)`)
)

// defineHook adds a line to `commands`. It returns false if the policy must not use it.
func (c *conversion) defineHook(key, name, line, shell string) bool {
	line = strings.TrimSpace(line)
	if line == "" {
		c.note(Unnecessary, "it is empty", key)
		return false
	}
	trial := policy.Default()
	trial.Hooks.OnFailure = []policy.Hook{{Command: line}}
	if hookenv.ValidatePolicy(&trial) != nil {
		c.note(Unsupported, "hook "+name+" has an unknown {placeholder}; see docs/optional/hooks.md", key)
		return false
	}
	isForProxy := editsProxy.MatchString(line) ||
		slices.ContainsFunc(scriptPath.FindAllStringSubmatch(line, 3), func(path []string) bool {
			raw, _ := c.options.ReadFile(path[1]) // it may be on another host
			script := textfile.Decode(raw)
			return strings.HasPrefix(script, "#!") && editsProxy.MatchString(script)
		})
	if path.Base(shell) != "sh" && (!portable.MatchString(line) || bashBuiltin.MatchString(line)) {
		line, isInBackground := strings.CutSuffix(line, "&")
		c.set("commands."+name, shell+" -c '"+strings.ReplaceAll(line, "'", `'\''`)+"'"+phrase.When(isInBackground, " &"),
			"ProcessesShellCommand")
	} else {
		c.set("commands."+name, line)
	}
	switch {
	case isForProxy && c.usesProxy():
		c.note(Unnecessary, "Remora updates ProxySQL itself", key)
		c.warn("Hook %s appears to reconfigure ProxySQL, and Remora would revert such changes. The hook is listed in "+
			"`commands`, but Remora does not run it. If the hook also does other work, add that part to policy.hooks.", name)
	case isForProxy:
		c.warn("Hook %s appears to reconfigure ProxySQL. If the hook runs late, it can overwrite a newer ProxySQL "+
			"configuration. To let Remora manage ProxySQL instead, run the import again with --hostgroups.", name)
	}
	return !isForProxy || !c.usesProxy()
}

func (c *conversion) crossingRule(path, preventKey string) {
	rule := "last_resort"
	if c.flag(preventKey) {
		rule = "forbid"
	}
	c.set(path, rule, preventKey)
}
