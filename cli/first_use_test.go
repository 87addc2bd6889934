package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func TestTheFirstHelpListsOnlyDailyCommands(t *testing.T) {
	help := cli{}.run(t, "--help")
	help.want(t, exitOK, "remora switchover", "remora help commands")
	if strings.Contains(help.out, "token") {
		t.Errorf("the first help lists rare commands:\n%s", help.out)
	}
	cli{}.run(t, "help", "commands").want(t, exitOK, "remora token create", "--node")
}

func TestOtherWordsLeadToCommands(t *testing.T) {
	cli{}.run(t, "rejoin", "main").want(t, exitError, "remora server rejoin", "remora site rejoin")
	cli{}.run(t, "switchover", "main", "b:3306").want(t, exitError, "use --to")
	for _, row := range otherWords {
		for word := range strings.FieldsSeq(row.words) {
			cli{}.run(t, word, "main").want(t, exitError, row.commands...)
		}
	}
	cli{}.run(t, "--help").want(t, exitOK, dailyCommands...)
}

func TestCompletion(t *testing.T) {
	leader := leading()
	leader.history = [][]model.Recovery{{switchedOver()}}
	c := cli{transport: wire{"r1:3030": leader.handler()}}
	for line, want := range map[string]string{
		"switchover": "main", "switchover main --to": "b:3306", "server drain main": "b:3306",
		"recovery show": switchedOver().Intent.ID, "explain": "DeadMaster",
	} {
		args := slices.Concat([]string{"__complete", "--node", "r1"}, strings.Fields(line), []string{""})
		c.run(t, args...).want(t, exitOK, want+"\n")
	}
	if got := c.run(t, "__complete", "--node", "r1", "switchover", "main", "--to", ""); strings.Contains(got.out, "a:3306") {
		t.Errorf("the primary is offered as its own successor:\n%s", got.out)
	}
}

func TestARefusalGivesItsReasonOnceAndFirst(t *testing.T) {
	leader, reason := leading(), refusals()[1].Message
	leader.refused = &api.RefusedError{Message: "main: no switchover: " + reason, Refusals: refusals(),
		Checks: []model.Check{{Name: "errant", Message: reason}}}
	got := cli{transport: wire{"r1:3030": leader.handler()}}.run(t, "switchover", "main", "--node", "r1")
	if !strings.HasPrefix(got.err, "remora: refused: "+reason) || strings.Count(got.out+got.err, reason) != 1 {
		t.Error(got.out, got.err)
	}
}
