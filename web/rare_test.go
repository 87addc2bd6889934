package web_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// The plan of each of these dialogs must be stable enough that its request is accepted.
func TestRareActions(t *testing.T) {
	suite.Long(t, "it starts a fleet of its own")
	ctx := t.Context()
	s := startSite(t, fleet.Options{Observe: true, Policy: "anti_flap: 0s"})
	primary, replica, other := s.DB.Servers[0], s.DB.Servers[1], s.DB.Servers[2]
	p := s.logIn(t, s.follower(t), "admin", "/ui/doctor", laptop)
	p.within(".answer", "Observed only")
	p.click("Correct the settings")
	p.confirm("Applied ")
	p.click("Clusters")
	p.click("main")
	p.click("Manage")
	p.confirm("Remora manages main")

	p.onServer(replica.Addr, "Start downtime")
	p.confirm("Started 1h of downtime")
	p.click("Change downtime")
	p.confirm("Ended the downtime")

	_, err := s.Client(0).BeginOperation(ctx, fleet.Cluster, api.OperationRequest{ID: "later",
		Order: model.Order{Kind: model.ScheduledSwitchover, StartAt: time.Now().Add(time.Hour)}})
	lab.Must(t, err)
	p.click("Pause…")
	p.confirm("is paused")
	p.click("Resume…")
	p.confirm("is scheduled")
	p.click("Cancel…")
	p.within("dialog", "It will not start.")
	p.confirm("cancelled")

	lab.Must(t, other.Exec(ctx, "INSERT INTO lab.writes VALUES (900, 1)"))
	p.sees("Revert the transactions of")
	p.shoot("findings")
	p.click("Revert the transactions of " + other.Addr)
	p.confirm(other.Addr + " is a replica again")

	p.click("Pause failover")
	p.confirm("Paused main")
	lab.Must(t, primary.Kill())
	p.click("Fail over to")
	p.shoot("failover")
	p.promote()
	p.sees("became the primary", "Paused by")
	p.shoot("paused-with-loss")
	p.click("main")
	p.click("Forget " + primary.Addr)
	p.confirm("Removed " + primary.Addr)
}

// Each part causes an outage, and ends it with the button that the advice offers.
func TestTheAdviceInOutages(t *testing.T) {
	suite.Long(t, "it starts a fleet of its own")
	ctx := t.Context()
	s := startSite(t, fleet.Options{Policy: "rejoin: manual"})
	primary, _, _ := s.servers(t)
	p := s.logIn(t, s.follower(t), "admin", clusterPage, laptop)

	p.click("Pause failover")
	p.confirm("Paused main")
	lab.Must(t, primary.SetWritable(ctx, false))
	p.click("Make the primary writable…")
	p.confirm(primary.Addr + " is writable")
	p.click("Resume failover")
	p.confirm("Ended the pause")

	p.onServer(primary.Addr, "Start downtime")
	p.confirm("Started 1h of downtime")
	lab.Must(t, primary.Kill())
	p.click("End the downtime of " + primary.Addr)
	p.confirm("Ended the downtime")
	p.sees("Failover to ", "Clients of main can write")
	lab.Must(t, primary.Start(ctx))
	p.click("Rejoin " + primary.Addr)
	p.confirm(primary.Addr + " is a replica again")

	primary, _, _ = s.servers(t)
	lab.Must(t, primary.Kill())
	p.within(".answer", "Allow failover now")
	p.click("Allow failover now")
	p.confirm("Acknowledged all recoveries")
	p.sees("Clients of main can write")
}

func TestCancellingAFailoverInTheBrowser(t *testing.T) {
	suite.Long(t, "it starts a fleet of its own")
	ctx := t.Context()
	s := startSiteWithTriggers(t, fleet.Options{Policy: "anti_flap: 0s"})
	primary, first, second := s.servers(t)
	p := s.logIn(t, s.follower(t), "operate", clusterPage, laptop)

	for _, replica := range []*lab.Server{first, second} {
		lab.Must(t, replica.Exec(ctx, "SET sql_log_bin=0",
			"CREATE TRIGGER lab.pace BEFORE INSERT ON lab.writes FOR EACH ROW SET @x = SLEEP(20)"))
	}
	lab.Must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (900, 1)"))
	lab.Must(t, primary.Freeze())
	p.sees("Follow the recovery")
	lab.Must(t, primary.Thaw())
	p.click("Cancel the failover")
	p.confirm("Cancelled main-")
	p.sees("Clients of main can write")
	p.click("Resume failover")
	p.confirm("Ended the pause")
}

func TestAThrottledSwitchoverInTheBrowser(t *testing.T) {
	suite.Long(t, "a replica has to fall behind")
	s := startSiteWithTriggers(t, fleet.Options{Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true}}})
	_, slow, other := s.servers(t)
	lab.Must(t, slow.Exec(t.Context(), "SET sql_log_bin=0",
		"CREATE TRIGGER lab.pace BEFORE INSERT ON lab.writes FOR EACH ROW SET @x = SLEEP(IF(@@read_only, 0.08, 0))"))
	p := s.logIn(t, s.follower(t), "operate", clusterPage, laptop)
	_, err := s.Load(t.Context(), lab.LoadOptions{Writers: 3, Pace: 150 * time.Millisecond})
	lab.Must(t, err)
	p.until("/lag [2-9]/.test(document.querySelector('.servers')?.innerText)")
	p.onServer(slow.Addr, "Promote")
	p.click("Slow down the writes")
	p.click("Promote " + slow.Addr)
	p.within("dialog .outcome", "Writes are slowed down")
	p.click(other.Addr) // its label; the choice is locked
	p.within("dialog .main", slow.Addr)
	p.shoot("throttled")
	p.sees(slow.Addr + " became the primary")
}

// startSiteWithTriggers starts a fleet in which a trigger can slow down a replica.
func startSiteWithTriggers(t *testing.T, opts fleet.Options) *site {
	t.Helper()
	if lab.DefaultFlavor() != lab.MariaDB {
		t.Skip("only MariaDB runs triggers on a replica")
	}
	opts.Topology.Server.ExtraArgs = []string{"--slave-run-triggers-for-rbr=YES"}
	return startSite(t, opts)
}
