package proxysql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/remora-ha/remora/doctor"
)

// One rule sends some verbs to hostgroup 20, in the ways in which people write that. Exactly these
// verbs are found there.
func TestARuleIsFoundForEachVerbAndSpelling(t *testing.T) {
	spellings := []string{`^%s`, `^\s*%s\b`, `%s `, `^%s.*`, `^%s .*orders`, `^%s\s+(INTO |FROM )?orders_\d+`, `^%s.*\bshop\.[a-z]+`}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		var want doctor.VerbSet
		var verbs []string
		for _, n := range random.Perm(len(doctor.Verbs) - 1)[:1+random.IntN(3)] {
			want, verbs = want|2<<n, append(verbs, doctor.Verbs[n+1])
		}
		words := "(" + strings.Join(verbs, "|") + ")"
		if random.IntN(2) == 0 {
			words = strings.ToLower(words)
		}
		row := []string{"5", "", "0", "", "1", "20", "", "", "0", []string{"", "CASELESS"}[random.IntN(2)], "0", "0"}
		row[6+random.IntN(2)] = fmt.Sprintf(spellings[random.IntN(len(spellings))], words)
		var got doctor.VerbSet
		for _, d := range newRuleChain([]queryRule{parseRule(row)}, false).destinations("app", 10) {
			if d.Group == 20 {
				got |= d.Verbs
			}
		}
		if got != want {
			t.Fatalf("seed %d: %q sends %q to the readers, want %q", seed, row, got, want)
		}
	}
}

func TestTheUsualRulesSendOnlyReadsToTheReaders(t *testing.T) {
	var rules []queryRule
	for _, x := range [][2]string{{"^SELECT.*FOR UPDATE", "10"}, {"^SELECT", "20"}, {"^SHOW ", "20"}, {"from reports", "20"}} {
		rules = append(rules, parseRule([]string{"1", "", "0", "", "1", x[1], x[0], "", "0", "CASELESS", "0", "0"}))
	}
	list := newRuleChain(rules, false).destinations("app", 10)
	if len(list) != 2 || list[0].Verbs != doctor.Reads || list[0].Group != 20 || list[1].Rule != nil {
		t.Errorf("%+v", list)
	}
}
