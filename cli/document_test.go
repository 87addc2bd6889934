package cli

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
)

func TestReadCaseNamesFileAndField(t *testing.T) {
	for name, c := range map[string]struct{ doc, want string }{
		"not JSON":      {"{\n\n\"version\": ,}", "case.json:3: "},
		"cut off":       {`{"version": 1`, "case.json:1: unexpected end"},
		"no object":     {`[]`, "case.json: "},
		"no version":    {`{}`, "the \"version\" field is missing"},
		"other version": {`{"version": 9, "bogus": 1}`, "the snapshot has format 9, but this binary reads format 1"},
		"unknown field": {`{"version": 1, "snapshot": {"clutser": "main"}}`,
			"case.json: field snapshot.clutser is unknown: use one of cluster, files, observers"},
		"all at once": {`{"version": 1, "a": 1, "b": 2}`, "case.json: field b is unknown"},
		"wrong kind":  {`{"version": 1, "snapshot": {"cluster": 7}}`, "field snapshot.cluster is 7; expected a string"},
		"deep": {`{"version": 1, "snapshot": {"servers": [{"views": [{"failures": "x"}]}]}}`,
			`field snapshot.servers[0].views[0].failures is "x"; expected a whole number`},
		"no list":              {`{"version": 1, "snapshot": {"servers": {}}}`, "field snapshot.servers is {}; expected a list"},
		"no object in a field": {`{"version": 1, "policy": {"lag": 3}}`, "policy.lag is 3; expected an object"},
		"bad duration": {`{"version": 1, "policy": {"anti_flap": "soon"}}`,
			`field policy.anti_flap: "soon" is not a duration`},
		"number for text": {`{"version": 1, "policy": {"anti_flap": 3}}`, `field policy.anti_flap is 3; expected a string`},
		"bad address":     {`{"version": 1, "snapshot": {"route": {"writer": "a:b:c"}}}`, "field snapshot.route.writer: address"},
		"bad set": {`{"version": 1, "snapshot": {"servers": [{"state": {"executed": "???"}}]}}`,
			"field snapshot.servers[0].state.executed: "},
		"bad time": {`{"version": 1, "snapshot": {"taken_at": "noon"}}`, "field snapshot.taken_at: "},
		"negative epoch": {`{"version": 1, "snapshot": {"route": {"epoch": -1}}}`,
			"field snapshot.route.epoch is -1; expected a non-negative number"},
		"text after the object": {`{"version": 1} x`, "case.json:1: "},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := readInput("case.json", []byte(c.doc))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want it to hold %q", err, c.want)
			}
		})
	}
}

// readInput must accept all fields that encoding/json writes.
func TestReadCaseAcceptsEncodedCases(t *testing.T) {
	node := leading()
	want, _ := node.Snapshot(t.Context(), "main")
	in, last := switchedOver().Intent, failedOver()
	want.Intent, want.Last = &in, &last
	want.Request = &model.Request{ID: "x", Kind: model.KindSwitchover, Timeout: ms(10)}
	want.Downtime = []model.Downtime{{Server: "b:3306", Until: noon}}
	raw, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	got, err := readInput("case.json", raw)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got.Request, want.Request) || got.Intent.To != want.Intent.To ||
		len(got.Last.Steps) != len(last.Steps) {
		t.Errorf("read %+v", got)
	}
}

func FuzzReadCase(f *testing.F) {
	f.Add([]byte(`{"version": 1, "snapshot": {"cluster": "main"}}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		c, err := readInput("case.json", raw)
		if err == nil && c.Version != model.InputVersion {
			t.Errorf("version %d was read", c.Version)
		}
	})
}
