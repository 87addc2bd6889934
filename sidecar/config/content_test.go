package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"
	"pgregory.net/rapid"

	"github.com/remora-ha/remora/test/fakeserver"
)

// shown returns all settings, as one call of the library writes them.
func shown(t rapid.TB, cfg *Config) string {
	t.Helper()
	text, err := yaml.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// checkCopies checks that the saved copy and the output of `config show` mean what the file means.
func checkCopies(t rapid.TB, cfg *Config) {
	t.Helper()
	saved, err := savedCopy("copy", cfg.text).parse()
	if diff := cmp.Diff(shown(t, cfg), shown(t, &saved)); err != nil || diff != "" {
		t.Fatalf("the saved copy differs: %v\n%s\n%s", err, diff, cfg.text)
	}
	text, err := cfg.YAML()
	var got, want any
	if err := errors.Join(err, yaml.Unmarshal(text, &got), yaml.Unmarshal([]byte(shown(t, cfg)), &want)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("the output differs:\n%s", diff)
	}
}

func inUTF16(text string) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		raw = append(raw, byte(unit), byte(unit>>8))
	}
	return string(raw)
}

// spelled writes a map in one of the ways that mean the same: with quotes, with keys that come from
// merged maps, and with merged values that must lose.
func spelled(t *rapid.T, pairs [][3]string) string {
	var own []string
	merged := make([][]string, 3)
	for _, pair := range pairs {
		key, value, loser := pair[0], pair[1], pair[2]
		quote := rapid.SampledFrom([]string{"", `"`, "'"}).Draw(t, "quote")
		entry, place := key+": "+quote+value+quote, rapid.IntRange(-1, 1).Draw(t, "place")
		if place < 0 {
			own = append(own, entry)
		} else {
			merged[place] = append(merged[place], entry)
		}
		if rapid.Bool().Draw(t, "overrides") {
			merged[place+1] = append(merged[place+1], key+": "+loser)
		}
	}
	first, second, third := strings.Join(merged[0], ", "), strings.Join(merged[1], ", "), strings.Join(merged[2], ", ")
	form := rapid.SampledFrom([]string{"<<: [{%s}, {%s}, {%s}]", "<<: [{%s}, {<<: {%[3]s}, %[2]s}]"}).Draw(t, "form")
	own = append(own, fmt.Sprintf(form, first, second, third))
	return "{" + strings.Join(rapid.Permutation(own).Draw(t, "order"), ", ") + "}"
}

func TestEachWayToWriteAFileGivesTheSameConfiguration(t *testing.T) {
	const form = "    policy: &shared {detection: %s, repair: %s}\n  shop:\n    seeds: [db2]\n    hostgroups: %s\n    policy: %s\n"
	const detection, repair = "{failure_threshold: 4, missed_heartbeats: 2.5, timeout: 700ms}", "{orphans: false}"
	clean := parse(t, minimal+fmt.Sprintf(form, detection, repair, "{writer: 30, reader: 40, remove_conflicts: true}",
		"{detection: "+detection+", repair: "+repair+"}"))
	rapid.Check(t, func(t *rapid.T) {
		text := minimal + fmt.Sprintf(form,
			spelled(t, [][3]string{{"failure_threshold", "4", "9"}, {"missed_heartbeats", "2.5", "9"}, {"timeout", "700ms", "9s"}}),
			spelled(t, [][3]string{{"orphans", "false", "true"}}),
			spelled(t, [][3]string{{"writer", "30", "1"}, {"reader", "40", "2"}, {"remove_conflicts", "true", "false"}}),
			rapid.SampledFrom([]string{"*shared", "{<<: *shared}", "{<<: [*shared, {repair: {orphans: true}}]}"}).Draw(t, "policy"))
		text = rapid.SampledFrom([]string{"", "---\n", "---\n---\n", "# a\n---\n# b\n...\n---\n"}).Draw(t, "start") + text +
			rapid.SampledFrom([]string{"", "---", "...\n", "---\n# end\n", "...\n---\n...\n", "# Z\xfcrich\n"}).Draw(t, "end")
		text = strings.ReplaceAll(text, "\n", rapid.SampledFrom([]string{"\n", "\r\n", "  \n"}).Draw(t, "line end"))
		text = rapid.SampledFrom([]string{text, "\ufeff" + text, inUTF16(text)}).Draw(t, "encoding")
		cfg, err := Parse("r.yaml", []byte(text))
		if diff := cmp.Diff(shown(t, &clean), shown(t, &cfg)); err != nil || diff != "" {
			t.Fatalf("%v\n%s", err, diff)
		}
		checkCopies(t, &cfg)
	})
}

func TestAFileThatCouldBeMisreadIsRefusedWithTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"sharding: {min_servers: 010}":                   "13: sharding.min_servers: 010 has a leading zero, so YAML reads it as the octal number for 8;",
		`sharding: {min_servers: "010"}`:                 "13: sharding.min_servers: 010 has a leading zero; write",
		"sharding: {min_servers: 09}":                    "13: sharding.min_servers: 09 has a leading zero; write",
		`sharding: {min_servers: ""}`:                    `13: sharding.min_servers: "" is not a whole number`,
		`sharding: {min_servers: "null"}`:                `13: sharding.min_servers: "null" is not a whole number`,
		"policy: {detection: {missed_heartbeats: 010}}":  "13: policy.detection.missed_heartbeats: 010 has a leading zero",
		"  shop: {seeds: ['db2:03306']}":                 `13: clusters.shop.seeds[0]: the port of "db2:03306" has a leading zero`,
		"  null: {seeds: [db2]}":                         "13: clusters: a key is missing, or is the word null",
		"\ncommands: {page: echo Z\xfcrich}":             "14: commands.page: found bytes that are not UTF-8 text",
		"\n# \x1b[0m":                                    `14: found the control character "\x1b"`,
		"\u00a0mode: observe":                            `13: unknown key "\u00a0mode"`,
		"lease: {{ ttl }}":                               "13: lease: found a list or a map in the place of a key",
		"lease: {<<: 2s}":                                "13: lease: the merge key << needs a map or a list of maps",
		"lease: {<<: {}, <<: {}}":                        "13: lease.<< is set twice; to merge several maps",
		"lease: {<<: {ttl: 2s, ttl: 3s}}":                "13: lease.ttl is set twice",
		"lease: {'<<': {}}":                              "13: unknown key lease.<<",
		"lease: &l {<<: *l}":                             "13: an alias must come after the end of the value that it names",
		"lease:\n  <<:\n    - {}\n    - ttl: 1ms":        "16: lease.ttl: 1ms is too short",
		"lease:\n  <<: {ttl: 5s}\n  ttl: 1ms":            "15: lease.ttl: 1ms is too short",
		"  shop: {hostgroups: {<<: {reader: 2}}}":        "13: clusters.shop.hostgroups.writer: a value is required",
		"policy: {readers: {max_queue: 0}}":              "13: policy.readers.max_queue: this key no longer exists, because Remora does not manage Galera and Group Replication; remove it",
		"    policy: {readers: {<<: {max_queue: null}}}": "13: clusters.main.policy.readers.max_queue: this key no longer exists",
	} {
		if _, err := Parse("r.yaml", []byte(minimal+text)); err == nil || !strings.HasPrefix(err.Error(), "r.yaml:"+want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestANumberIsDecimalOrRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		number, zeros := rapid.IntRange(0, 1000).Draw(t, "number"), rapid.IntRange(0, 3).Draw(t, "zeros")
		quote := rapid.SampledFrom([]string{"", `"`}).Draw(t, "quote")
		text := fmt.Sprint(quote, strings.Repeat("0", zeros), number, quote)
		cfg, err := Parse("r.yaml", []byte(minimal+"sharding: {min_servers: "+text+"}"))
		if isAmbiguous := zeros > 0 && number > 7; isAmbiguous != (err != nil) {
			t.Fatalf("%s: %v", text, err)
		}
		if err == nil && cfg.Sharding.MinServers != number {
			t.Fatalf("%s is read as %d", text, cfg.Sharding.MinServers)
		}
	})
}

func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

// tooLarge returns small additions to the minimal file that exceed a limit, by their error.
func tooLarge() map[string]string {
	return map[string]string{
		"aliases expanded: the limit is 1000000 keys and values": "    policy: &p {servers: [&r {match: a}" +
			strings.Repeat(",*r", 999) + "]}\n" + numbered("  c%d: {policy: {<<: *p}}\n", 400),
		"aliases expanded: the limit is 16 MiB": "commands:\n  a: &a " + strings.Repeat("x", 20_000) + "\n" +
			numbered("  c%d: *a\n", 1000),
		"for each cluster: the limit is 1000000 keys and values": numbered("  c%d: {seeds: [h%[1]d]}\n", 400) +
			"policy: {servers: [" + strings.Repeat("{match: a},", 1000) + "]}",
		"the limit is 10000 entries": "commands:\n" + numbered("  c%d: a\n", maxEntries+1),
	}
}

func TestAFileBeyondALimitIsRefusedBeforeItIsExpanded(t *testing.T) {
	files := tooLarge()
	files["the limit is 600000 keys and list items"] = "join: [" + strings.Repeat("a,", maxSeparators) + "]"
	files["the limit is 16 MiB"] = "#" + strings.Repeat(" ", 16<<20)
	for want, text := range files {
		file := filepath.Join(t.TempDir(), "r.yaml")
		if err := os.WriteFile(file, []byte(minimal+text), 0o600); err != nil {
			t.Fatal(err)
		}
		fakeserver.Harmless(t, func() {
			_, ofNode := Load(file)
			_, ofApply := LoadClusters(file)
			for _, err := range []error{ofNode, ofApply} {
				if err == nil || !strings.HasSuffix(err.Error(), want) {
					t.Errorf("got %.300v, want %s", err, want)
				}
			}
		})
	}
}

func TestManyErrorsStayShort(t *testing.T) {
	_, err := Parse("r.yaml", []byte(minimal+numbered("k%d: a\n", maxProblems+5)))
	if err == nil || strings.Count(err.Error(), "\n") != maxProblems || !strings.HasSuffix(err.Error(), "further errors: 5") {
		t.Errorf("many errors: %v", err)
	}
	_, err = Parse("r.yaml", []byte(minimal+"role: "+strings.Repeat("x", 100_000)))
	if err == nil || len(err.Error()) > 2*maxProblemLength || !strings.HasSuffix(err.Error(), "use one of: voter, agent") {
		t.Errorf("a long value: %.3000v", err)
	}
}

func TestTheSavedCopyKeepsTheMeaningThatItHad(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("STATE_DIRECTORY", dir)
	file, password := filepath.Join(dir, "r.yaml"), filepath.Join(dir, "password")
	text := strings.Replace(minimal, "writer: 10", "writer: 010", 1) + "    policy: {readers: {max_queue: 5}}\n" +
		"mysql: {password: {file: " + password + "}}\n" + tooLarge()["aliases expanded: the limit is 16 MiB"] +
		numbered("  d%d: \ufffd\n", maxEntries)
	for name, content := range map[string]string{file: text, copyPaths(file)[0]: text, password: "\ufeffhunter2 \n"} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, invalid := Load(file)
	if invalid == nil {
		t.Fatal("the file itself is accepted")
	}
	ofSidecar, err1 := LoadLastValid(file, invalid)
	ofWatchdog, err2 := ParseLastValid(file)
	content, _, err3 := ReadForClients(file)
	ofClient, err4 := content.Unchecked()
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	for _, cfg := range []Config{ofSidecar, ofWatchdog, ofClient} {
		secret, err := cfg.MySQL.Password.Read()
		if writer := cfg.Clusters["main"].Hostgroups.Writer; writer != 8 || secret != "\ufeffhunter2 " || err != nil {
			t.Errorf("the writer is %d, and the password %q, %v", writer, secret, err)
		}
	}
}

func TestClientsReadTheirPartOfAFileWithOtherErrors(t *testing.T) {
	var part struct {
		Nodes []Node `yaml:"nodes"`
	}
	text := "---\n---\n" + strings.Replace(minimal, "witness: true", `<<: {witness: "true"}`, 1) + "other: 1 # \xfc\n"
	if err := NewContent("r.yaml", []byte(text)).Decode(&part); err != nil || len(part.Nodes) != 3 || !part.Nodes[2].Witness {
		t.Errorf("%+v, %v", part, err)
	}
	fakeserver.Harmless(t, func() {
		if err := NewContent("r.yaml", []byte("{"+strings.Repeat("a,", maxEntries)+"}")).Decode(&part); err == nil {
			t.Error("repeated keys are accepted")
		}
	})
}
