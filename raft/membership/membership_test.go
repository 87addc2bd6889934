package membership

import (
	"slices"
	"strconv"
	"testing"
)

func voter(name string) Member {
	return Member{Name: name, ID: name, Addr: name, RaftAddr: name, Votes: true, IsRecorded: true, IsHealthy: true}
}

func (m Member) with(change func(*Member)) Member {
	change(&m)
	return m
}

func dead(m *Member)     { m.IsHealthy = false }
func removed(m *Member)  { m.Addr, m.IsHealthy = "", false }
func learning(m *Member) { m.Votes, m.IsRecorded = false, false }

func TestNext(t *testing.T) {
	a, b, c := voter("a"), voter("b"), voter("c")
	for name, tc := range map[string]struct {
		third []Member
		want  string
	}{
		"nothing to do":           {[]Member{c.with(dead)}, " "},
		"a new node":              {[]Member{{ID: "c", Addr: "c"}}, "add c"},
		"it has not caught up":    {[]Member{c.with(learning).with(dead)}, " "},
		"it has caught up":        {[]Member{c.with(learning)}, "promote c"},
		"its vote is not known":   {[]Member{c.with(func(m *Member) { m.IsRecorded = false })}, "record c"},
		"a new address":           {[]Member{c.with(func(m *Member) { m.Addr = "x" })}, "add c"},
		"a replaced disk":         {[]Member{c.with(removed), voter("c2").with(learning)}, "remove c"},
		"no majority without one": {[]Member{c.with(removed), voter("d").with(dead), voter("e").with(dead)}, " "},
	} {
		if action, m := Next(append([]Member{a, b}, tc.third...)); string(action)+" "+m.ID != tc.want {
			t.Errorf("%s: %s %s, want %s", name, action, m.ID, tc.want)
		}
	}
}

func TestNoChangeCostsTheMajority(t *testing.T) {
	states := []func(*Member){func(*Member) {}, dead, removed, learning, func(m *Member) { learning(m); dead(m) }}
	for code := range 5 * 5 * 5 * 5 * 5 * 5 {
		var members []Member
		for i := range 6 {
			members, code = append(members, voter(strconv.Itoa(i)).with(states[code%5])), code/5
		}
		for action, m := Next(members); action != "" && Tolerance(members) >= 0; action, m = Next(members) {
			i := slices.Index(members, m)
			switch action {
			case Remove:
				members = slices.Delete(members, i, i+1)
			case Promote:
				members[i].Votes, members[i].IsRecorded = true, true
			default:
				t.Fatalf("%s %+v", action, m)
			}
			if Tolerance(members) < 0 {
				t.Fatalf("%s %s left no majority: %+v", action, m.ID, members)
			}
		}
	}
}

func TestTheLastVoterStays(t *testing.T) {
	if why := RefuseRemoval([]Member{voter("a"), voter("b").with(learning)}, "a").String(); why != "it is the only voter" {
		t.Error(why)
	}
}
