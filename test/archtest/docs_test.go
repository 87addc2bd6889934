package archtest_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// promises are words of the code that a page must name. Each pattern's groups are
// the words; what the code names and the page does not fails.
var promises = []struct {
	name  string
	files []string // patterns below the module's root
	words string
	page  string
	as    string // how the page spells a word
}{
	{"every placeholder of a hook is documented", []string{"failover/hookenv/placeholders.go"}, `(?m)^\t\{"(\w+)", (?:true|false)`, "docs/optional/hooks.md", "`{%s}`"},
	{"every hook's key is documented", []string{"failover/model/policy/hooks.go"}, `yaml:"(\w+)`, "docs/optional/hooks.md", "`%s`"},
	{"every key is in config.yaml", []string{"sidecar/config/*.go", "failover/model/policy/*.go", "mysql/session/*.go", "proxysql/*.go", "httpapi/access/*.go"}, `yaml:"(\w+)`, "config.yaml", "%s:"},
	{"every privilege is documented", []string{"mysql/accounts/grants.go"}, `"([A-Z]{3,}(?:[ _][A-Z]+)*)"`, "docs/reference/privileges.md", "%s"},
	{"every make target of the pages exists", []string{"README.md", "CONTRIBUTING.md", "docs/*.md", "docs/*/*.md"}, "(?m)^(?:    )?make ([a-z]+)", "Makefile", "\n%s:"},
}

func TestThePagesKeepUpWithTheCode(t *testing.T) {
	for _, p := range promises {
		t.Run(p.name, func(t *testing.T) {
			page := read(t, p.page)
			words := map[string]bool{}
			for _, pattern := range p.files {
				for _, name := range glob(t, pattern) {
					for _, m := range regexp.MustCompile(p.words).FindAllStringSubmatch(read(t, name), -1) {
						words[m[1]] = true
					}
				}
			}
			if len(words) == 0 {
				t.Fatalf("%v: nothing matches %s", p.files, p.words)
			}
			for w := range words {
				if !strings.Contains(page, strings.ReplaceAll(p.as, "%s", w)) {
					t.Errorf("%s does not name %s", p.page, w)
				}
			}
		})
	}
}

// A promise is worth the test that holds it.
func TestTestsThatThePagesNameExist(t *testing.T) {
	named := regexp.MustCompile("`(Test\\w+)`")
	var tests strings.Builder
	for _, pattern := range []string{"*/*_test.go", "*/*/*_test.go", "*/*/*/*_test.go"} {
		names, err := filepath.Glob(filepath.Join("..", "..", pattern))
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: no such file (%v)", pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			tests.Write(text)
		}
	}
	count := 0
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "examples/*/*.md"} {
		for _, page := range glob(t, pattern) {
			for _, m := range named.FindAllStringSubmatch(read(t, page), -1) {
				if count++; m[1] != "TestX" && !strings.Contains(tests.String(), "func "+m[1]+"(") {
					t.Errorf("%s names %s, which is nowhere", page, m[1])
				}
			}
		}
	}
	if count < 20 {
		t.Errorf("only %d tests are named", count)
	}
}

func TestAllLinksLeadSomewhere(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^):]*?)(?:#([^)]*))?\)`)
	// Messages, comments and alerts name sections such as docs/on-call/replication.md#without-gtid.
	mention := regexp.MustCompile(`(?:^|[\s"(]|blob/main/)(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	count := 0
	check := func(f source, file, section string) {
		count++
		if _, err := os.Stat(filepath.Join("..", "..", file)); err != nil {
			t.Errorf("%s/%s: %v", f.pkg, f.name, err)
		} else if section != "" && !slices.Contains(anchors(read(t, file)), section) {
			t.Errorf("%s/%s: %s has no section %s", f.pkg, f.name, file, section)
		}
	}
	for _, f := range files(t, ".go", ".md", ".yaml", ".yml", ".tsx") {
		for line := range strings.Lines(f.text) {
			if !strings.Contains(line, "docs/") { // much faster than the expression
				continue
			}
			for _, m := range mention.FindAllStringSubmatch(line, -1) {
				check(f, m[1], m[2])
			}
		}
		for _, m := range link.FindAllStringSubmatch(f.text, -1) {
			if filepath.Ext(f.name) == ".md" {
				check(f, filepath.Join(f.pkg, cmp.Or(m[1], f.name)), m[2])
			}
		}
	}
	if count < 500 {
		t.Errorf("only %d links were found", count)
	}
}

func TestTheIndexListsEveryPage(t *testing.T) {
	index := read(t, "docs/README.md")
	for _, page := range slices.Concat(glob(t, "docs/*.md"), glob(t, "docs/*/*.md")) {
		if name := strings.TrimPrefix(page, "docs/"); name != "README.md" && !strings.Contains(index, "]("+name) {
			t.Errorf("docs/README.md has no link to %s", name)
		}
	}
}

// anchors are the addresses of a page's headings, as GitHub makes them.
func anchors(page string) (list []string) {
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		heading := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(m[1]), "")
		list = append(list, strings.ReplaceAll(heading, " ", "-"))
	}
	return list
}

func TestTheREADMEIsShort(t *testing.T) {
	if n := strings.Count(read(t, "README.md"), "\n"); n >= 120 {
		t.Errorf("README.md has %d lines; below 120 it is read", n)
	}
}

// glob lists the files below the module's root that match, without tests.
func glob(t *testing.T, pattern string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join("..", "..", filepath.FromSlash(pattern)))
	if err != nil || len(found) == 0 {
		t.Fatalf("%s: no such file (%v)", pattern, err)
	}
	var names []string
	for _, name := range found {
		if !strings.HasSuffix(name, "_test.go") {
			names = append(names, strings.TrimPrefix(name, filepath.Join("..", "..")+string(filepath.Separator)))
		}
	}
	return names
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTheQueryRulesOfTheTutorialKeepLocksOnThePrimary(t *testing.T) {
	rules := regexp.MustCompile(`'app', '(\^.*)', (\d+), 1\)`).
		FindAllStringSubmatch(read(t, "docs/start/empty-servers.md"), -1)
	for digest, hostgroup := range map[string]string{
		"SELECT GET_LOCK(?,?)": "10", "select release_lock (?)": "10", "SELECT RELEASE_ALL_LOCKS()": "10",
		"SELECT * FROM t FOR UPDATE SKIP LOCKED": "10", "SELECT * FROM t LOCK IN SHARE MODE": "10",
		"SELECT LAST_INSERT_ID()": "10", "SELECT NEXT VALUE FOR s": "10", "SELECT @a": "10", "SELECT * FROM t": "20",
		"SELECT @@GLOBAL.read_only AS Value": "10",
	} {
		i := slices.IndexFunc(rules, func(r []string) bool { return regexp.MustCompile("(?i)" + r[1]).MatchString(digest) })
		if i < 0 || rules[i][2] != hostgroup {
			t.Errorf("%s does not go to hostgroup %s", digest, hostgroup)
		}
	}
}

func TestTheTourOfAFailoverNamesExistingFunctions(t *testing.T) {
	row := regexp.MustCompile("(?m)^\\| \\d+\\. .* \\| `(.*)` \\| `(.*)` \\|$")
	rows := row.FindAllStringSubmatch(read(t, "docs/internals/architecture.md"), -1)
	if len(rows) == 0 {
		t.Fatal("docs/internals/architecture.md has no tour")
	}
	for _, m := range rows {
		if file, function := m[1], m[2]; !strings.Contains(read(t, file), strings.Replace(function, ".", ") ", 1)+"(") {
			t.Errorf("%s has no %s", file, function)
		}
	}
}
