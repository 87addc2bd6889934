package setup

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestWhereACloneIsOffered(t *testing.T) {
	for versions, isPossible := range map[string]bool{
		"8.4.2 8.4.3": true, "8.0.33 8.0.33": true, "8.0.37 8.0.40": true,
		"8.0.33 8.0.40": false, "8.0.40 8.4.2": false, "8.0.16 8.0.16": false, "11.8.2-MariaDB 11.8.2-MariaDB": false,
	} {
		var c Cluster
		for version := range strings.FieldsSeq(versions) {
			st := &topology.State{Flavor: "mysql", Version: version, GTIDMode: "ON"}
			if strings.HasSuffix(version, "MariaDB") {
				st.Flavor = "mariadb"
			}
			c.Servers = append(c.Servers, &Server{Version: version, state: st})
		}
		if why := c.WhyNoClone(); (why == "") != isPossible {
			t.Errorf("%s: %q", versions, why)
		}
		c.Servers[1].state.GTIDMode = "OFF"
		if c.WhyNoClone() == "" {
			t.Errorf("%s: offered without GTIDs", versions)
		}
	}
}

func TestOnlyAnAnswerWritesRejoinClone(t *testing.T) {
	for _, answer := range []string{"", "clone"} {
		d := NewDocument("")
		d.Observe(NewCluster{Name: "main", Found: &Cluster{ChosenRejoin: answer}})
		if text, err := d.Encode(); err != nil || strings.Contains(string(text), "rejoin: clone") != (answer != "") {
			t.Errorf("answer %q: %s (%v)", answer, text, err)
		}
	}
}
