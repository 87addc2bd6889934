package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/access"
)

// Only the token is written to stdout, so that users can redirect it to a file.
func TestATokenIsPrintedOnceAndWorks(t *testing.T) {
	node := leading()
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	created := c.run(t, "token", "create", "first", "--role", "admin")
	created.want(t, exitOK, "Created token first with the admin role. It does not expire.")
	secret := strings.TrimSuffix(created.out, "\n")
	if node.tokens[0].Hash != access.HashToken(secret) || strings.Contains(created.err, secret) {
		t.Errorf("stdout is %q, stderr %q, stored is %+v", created.out, created.err, node.tokens[0])
	}
	c.run(t, "token", "list").want(t, exitError, "the API token is missing, invalid or expired")

	c.env["REMORA_TOKEN"] = secret
	second := c.run(t, "token", "create", "grafana", "--role", "read", "--expires", "30d", "--json")
	var reply api.TokenReply
	if err := json.Unmarshal([]byte(second.out), &reply); err != nil || reply.Token == "" ||
		reply.By != "alice (token first)" {
		t.Errorf("%s: %v", second.out, err)
	}
	list := c.run(t, "token", "list")
	list.want(t, exitOK, "NAME     ROLE   CREATED", "(in 30 days)", "alice (token first)")
	if strings.Contains(list.out, secret) || strings.Contains(list.out, node.tokens[0].Hash) {
		t.Errorf("the list shows a secret:\n%s", list.out)
	}

	c.env["REMORA_TOKEN"] = reply.Token
	c.run(t, "token", "revoke", "first").want(t, exitError, "token grafana has the read role")
}

func TestParseExpiry(t *testing.T) {
	zone := time.FixedZone("here", 3600)
	now := time.Date(2027, 1, 8, 3, 0, 0, 0, zone)
	for text, want := range map[string]string{
		"": "0001-01-01T00:00:00Z", "30d": "2027-02-07T02:00:00Z", "12h": "2027-01-08T14:00:00Z",
		"2027-12-31": "2027-12-30T23:00:00Z", "2027-12-31T12:00:00Z": "2027-12-31T12:00:00Z",
		"0d": "", "-1h": "", "2027-01-08": "", "d": "", "soon": "", "30": "", "99999999999999999999d": "",
	} {
		at, err := parseExpiry(text, now, zone)
		if (err != nil) != (want == "") || (err == nil && at.Format(time.RFC3339) != want) {
			t.Errorf("%q is %s, %v; want %s", text, at, err, want)
		}
	}
}

func TestARevocationNamesTheOperationsOfTheToken(t *testing.T) {
	node := leading()
	node.status.Clusters[0].Operations = model.Operations{{ID: "main-op7", State: model.OperationPaused,
		Order: model.Order{Kind: model.ScheduledSwitchover, By: "ann (token oncall)"}}}
	c := cli{env: map[string]string{"REMORA_NODES": node.serve(t)}}
	c.run(t, "token", "revoke", "oncall").want(t, exitOK, "main-op7")
}
