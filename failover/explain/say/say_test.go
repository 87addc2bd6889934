package say_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestATemplateIsFilledIn(t *testing.T) {
	const addr = topology.Addr("[::1]:3306")
	for template, want := range map[string]string{
		"{server} applies {rate:%.0f}, and {server} stays": "[::1]:3306 applies 2, and [::1]:3306 stays",
		"run `remora replica start {server}` after {time}": "run `remora replica start '[::1]:3306'` after 2.25",
	} {
		if got := say.New(template)(addr, 2.25); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	if got := say.New("{error} on {server}")("{server} %d", "db1"); got != "{server} %d on db1" {
		t.Errorf("an argument was interpreted: %q", got)
	}
}
