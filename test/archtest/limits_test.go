package archtest_test

import (
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// limitInCode is where the code sets a limit. The group in `pattern` is a constant expression.
type limitInCode struct{ file, pattern string }

// constantIn returns the place of a constant that has a line of its own.
func constantIn(file, name string) limitInCode {
	return limitInCode{file, `(?m)^(?:const |\t)` + name + `(?: +[\w.]+)? += (.*?) *(?://.*)?$`}
}

// limitsInCode has an entry for each row of docs/reference/limits.md, by the start of its text.
var limitsInCode = map[string]limitInCode{
	"a host name":                  constantIn("failover/model/topology/addr.go", "MaxHost"),
	"the name of a node":           {"sidecar/config/validate.go", `namePattern = .*\{0,(\d+)\}`},
	"the value of a tag":           {"failover/model/policy/properties.go", `RuneCountInString\(value\) > (\d+)`},
	"any other name":               constantIn("api/limits.go", "MaxText"),
	"a query of a policy":          constantIn("httpapi/server/limits.go", "maxLongText"),
	"one name in the path":         constantIn("api/limits.go", "MaxText"),
	"the whole path":               constantIn("api/limits.go", "maxPath"),
	"the URL and all headers":      constantIn("httpapi/access/limits.go", "maxHeader"),
	"the body of a login":          constantIn("httpapi/server/guard.go", "maxLogin"),
	"the body for a route":         constantIn("httpapi/server/guard.go", "maxMessage"),
	"any other body":               constantIn("httpapi/server/guard.go", "maxBody"),
	"the moves":                    constantIn("failover/model/move.go", "MaxMoves"),
	"the rules in":                 constantIn("httpapi/server/limits.go", "maxConfirmed"),
	"a list of addresses":          constantIn("failover/model/topology/sizes.go", "MaxAddresses"),
	"any other list":               constantIn("httpapi/server/limits.go", "maxEntries"),
	"the patterns in the":          constantIn("httpapi/server/events.go", "maxPatterns"),
	"the length of these":          constantIn("httpapi/server/events.go", "maxPatternBytes"),
	"the streams of one node":      constantIn("httpapi/server/stream.go", "maxStreams"),
	"the streams of one token":     constantIn("httpapi/server/stream.go", "maxOwnStreams"),
	"the time to send the headers": constantIn("httpapi/access/limits.go", "headerTime"),
	"the time to send the body":    constantIn("httpapi/access/limits.go", "BodyTime"),
	"the connections":              constantIn("httpapi/access/limits.go", "maxUnauthenticated"),
	"the browser sessions":         constantIn("httpapi/server/session.go", "maxSessions"),

	"voters |":                constantIn("failover/model/topology/sizes.go", "MaxVoters"),
	"voters and agents":       constantIn("sidecar/reporting/agents.go", "maxAgents"),
	"the servers of":          constantIn("sidecar/leader/discovery/discovery.go", "MaxServers"),
	"the tags of":             constantIn("failover/model/policy/properties.go", "MaxTags"),
	"trusted servers":         constantIn("raft/ledger/trust.go", "maxTrustedServers"),
	"the keys of one trusted": constantIn("raft/ledger/trust.go", "maxKeysOfServer"),
	"API tokens":              constantIn("raft/ledger/token.go", "MaxTokens"),
	"the hooks of":            constantIn("failover/model/policy/hooks.go", "MaxHooks"),
	"the timeout of a hook":   {"failover/model/policy/hooks.go", `longestHook = Duration\((.*)\)`},
	"the patterns in `agent":  constantIn("sidecar/reporting/agents.go", "maxPatterns"),
	"an agent's report":       constantIn("sidecar/reporting/agents.go", "maxProxyReport"),
	"the voters of a paired":  {"sidecar/config/sites.go", `const mostVoters, .* = (\d+),`},
	"one change of":           constantIn("raft/ledger/command.go", "maxSpecs"),
	"any other change":        constantIn("raft/ledger/command.go", "maxCommand"),

	"a configuration file":        constantIn("sidecar/config/limits.go", "MaxFileSize"),
	"its keys and list items":     constantIn("sidecar/config/limits.go", "maxSeparators"),
	"its keys and values":         constantIn("sidecar/config/limits.go", "maxValues"),
	"one of its maps":             constantIn("sidecar/config/limits.go", "maxEntries"),
	"a file with a secret":        constantIn("sidecar/config/limits.go", "MaxSecretSize"),
	"a file with certificates":    constantIn("internal/pemfile/pemfile.go", "MaxSize"),
	"a template":                  constantIn("templates/embed.go", "MaxSize"),
	"a snapshot":                  constantIn("cli/cluster_snapshot.go", "maxSnapshotSize"),
	"a file for `config":          constantIn("cli/importer/parse.go", "MaxFileSize"),
	"the items of one":            constantIn("cli/importer/parse.go", "maxListItems"),
	"a backup":                    constantIn("api/members.go", "MaxBackupMiB"),
	"an invitation":               constantIn("cli/site_pair.go", "largestInvitation"),
	"the settings in such":        constantIn("cli/importer/parse.go", "maxSettings"),
	"one saved transaction":       constantIn("mysql/binlog/script.go", "transactionLimit"),
	"one file of saved":           constantIn("sidecar/errant/space.go", "fileLimit"),
	"one row in a revert":         constantIn("mysql/binlog/packet.go", "rowsLimit"),
	"one row in saved":            constantIn("mysql/binlog/script.go", "sqlRowLimit"),
	"one statement or compressed": constantIn("mysql/binlog/packet.go", "eventLimit"),
	"all saved transactions":      constantIn("sidecar/errant/space.go", "dirLimit"),

	"the text of a query":  constantIn("cli/tables/query.go", "maxQuery"),
	"the time of a query":  constantIn("cli/tables/query.go", "maxTime"),
	"the rows of a result": constantIn("cli/tables/query.go", "maxRows"),
	"one value":            constantIn("cli/tables/query.go", "maxValue"),
	"a result":             constantIn("cli/tables/query.go", "maxResult"),
	"the memory of SQLite": constantIn("cli/tables/query.go", "maxMemory"),

	"one answer of a database": constantIn("mysql/client/conn.go", "answerLimit"),
	"the state of one server":  constantIn("mysql/session/size.go", "stateLimit"),
	"an answer of Consul":      constantIn("internal/consulhttp/transport.go", "maxAnswer"),
	"an answer of ZooKeeper":   constantIn("kv/zookeeper/conn.go", "longestFrame"),
	"an answer of the API":     {"api/client.go", `const maxReply, .* = (.*?),`},
	"an answer of a webhook":   constantIn("sidecar/events/webhook.go", "maxAnswer"),
	"the output of a hook":     constantIn("internal/hooks/run.go", "DefaultKeep"),
	"a message of a sidecar":   constantIn("sidecar/reporting/check.go", "maxMessageLength"),
}

// value evaluates the limit. A time is in seconds.
func (l limitInCode) value(t *testing.T) int64 {
	t.Helper()
	m := regexp.MustCompile(l.pattern).FindStringSubmatch(read(t, l.file))
	if m == nil {
		t.Fatalf("%s: nothing matches %s", l.file, l.pattern)
	}
	expression := strings.NewReplacer("time.Second", "1", "time.Minute", "60").Replace(m[1])
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expression)
	if err != nil {
		t.Fatalf("%s: %v", l.file, err)
	}
	n, _ := constant.Int64Val(result.Value)
	if strings.Contains(m[0], "textfile.Limit") || strings.Contains(l.pattern, "MiB") {
		n <<= 20
	}
	if strings.Contains(l.pattern, `\{0,`) { // the first character of a name precedes the repetition
		n++
	}
	return n
}

func TestThePageOfLimitsHasTheFiguresOfTheCode(t *testing.T) {
	units := map[string]int64{"": 1, "bytes": 1, "characters": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "s": 1, "min": 60}
	page := read(t, "docs/reference/limits.md")
	rows := regexp.MustCompile(`(?m)^\| ([^|]* \|) ([\d,]+) ?(\w*) \|`).FindAllStringSubmatch(page, -1)
	isChecked := map[string]bool{}
	for start, limit := range limitsInCode {
		isListed := false
		for _, row := range rows {
			if !strings.HasPrefix(row[1], start) {
				continue
			}
			isListed, isChecked[row[0]] = true, true
			figure, _ := strconv.ParseInt(strings.ReplaceAll(row[2], ",", ""), 10, 64)
			if inCode := limit.value(t); figure*units[row[3]] != inCode {
				t.Errorf("%s: %s has %d", row[0], limit.file, inCode)
			}
		}
		if !isListed {
			t.Errorf("no row begins with %q", start)
		}
	}
	for _, row := range rows {
		if !isChecked[row[0]] {
			t.Errorf("%s: add its constant to limitsInCode", row[0])
		}
	}
}
