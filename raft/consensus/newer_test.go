package consensus

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/remora-ha/remora/raft/ledger"
)

// newer adds the command "learn" to a node. No real version has this command.
func newer(c *Config) {
	c.decode = func(data []byte) (ledger.Command, error) {
		return ledger.DecodeCommand(bytes.Replace(data, []byte(`"learn"`), []byte(`"discover"`), 1))
	}
}

// learn commits a "learn" command.
func learn(t *testing.T, leader *Node, i int) error {
	t.Helper()
	data, err := discover(i).Encode()
	if err != nil {
		t.Fatal(err)
	}
	return leader.raft.Apply(bytes.Replace(data, []byte(`"discover"`), []byte(`"learn"`), 1), patience).Error()
}

// An older node among newer ones stops following and reports the reason. After an upgrade it
// continues with its log.
func TestOlderNodeAmongNewerNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, small).onDisk()
	c.start("n3")
	c.conf = func(c *Config) { newer(c); small(c) }
	c.start("n1", "n2")
	leader, _ := c.leader()
	for leader.cfg.Name == "n3" {
		if err := leader.TransferLeadership(bounded(t), "n1"); err != nil {
			t.Fatal(err)
		}
		leader, _ = c.leader()
	}
	c.apply(discover(1))
	if err := learn(t, leader, 2); err != nil {
		t.Fatal(err)
	}
	c.apply(discover(3))
	old := c.nodes["n3"]
	knows(t, old, host(1))
	eventually(t, "the older node says what to do", func() bool {
		return strings.Contains(old.Stats().Halted, "newer version of Remora")
	})
	c.stop("n3")
	c.start("n3")
	knows(t, c.nodes["n3"], host(3))
	if s := c.nodes["n3"].Stats(); s.Halted != "" {
		t.Error(s.Halted)
	}
}

// A node that cannot apply its log can be elected, because its log is complete. It transfers the
// leadership to another node.
func TestHaltedLeaderLetsAnotherLead(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5, nil).start()
	leader, _ := c.leader()
	var halted []*Node
	for _, n := range c.followers(leader)[:2] {
		_ = n.machine.halt(errors.New("an entry of a newer version"))
		halted = append(halted, n)
	}
	if err := leader.TransferLeadership(bounded(t), halted[0].cfg.Name); err != nil {
		t.Fatal(err)
	}
	if next, _ := c.leader(); next.Halted() != nil {
		t.Errorf("%s leads", next.cfg.Name)
	}
	c.apply(discover(1))
}
