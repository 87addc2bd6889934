package incidents

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// blocker prevents applications from writing to a server that is not read-only.
type blocker struct {
	name   string
	flavor lab.Flavor // that has it; empty: both
	begin  []string   // what a session does that then stays open
	byHand string     // what ends it on MariaDB, where Remora's account may not
}

var blockers = []blocker{
	{name: "a backup's read lock", begin: []string{"FLUSH TABLES WITH READ LOCK"}},
	{name: "a lock of the commit alone", flavor: lab.MariaDB, begin: []string{"BACKUP STAGE START", "BACKUP STAGE FLUSH", "BACKUP STAGE BLOCK_DDL", "BACKUP STAGE BLOCK_COMMIT"}},
	{name: "read-only transactions", begin: []string{"SET GLOBAL TRANSACTION READ ONLY"}, byHand: "SET GLOBAL TRANSACTION READ WRITE"},
	{name: "offline mode", flavor: lab.MySQL, begin: []string{"SET GLOBAL offline_mode=1"}},
}

// holdUp starts a blocker on a server.
func (b *blocker) holdUp(t *testing.T, ctx context.Context, s *lab.Server) *sql.Conn {
	t.Helper()
	conn, err := s.DB().Conn(ctx)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	for _, statement := range b.begin {
		_, err := conn.ExecContext(ctx, statement)
		must(t, err)
	}
	return conn
}

// A backup holds its lock on the only replica when the primary dies. The promotion
// ends that session.
func TestABackupsLockDoesNotOutliveAFailover(t *testing.T) {
	ctx, f := replay(t, always, fleet.Options{})
	blockers[0].holdUp(t, ctx, f.DB.Servers[1])
	must(t, f.DB.Primary().Kill())
	clientsWrite(t, ctx, f)
}

// Whatever prevents writes on the only replica: after a switchover or its refusal, and after a
// failover, applications can write.
func TestApplicationsWriteWhateverBlocksTheReplica(t *testing.T) {
	for _, b := range blockers {
		t.Run(b.name, func(t *testing.T) {
			if b.flavor != "" && b.flavor != lab.DefaultFlavor() {
				t.Skip("the other flavor has it")
			}
			ctx, f := replay(t, complete, fleet.Options{})
			b.holdUp(t, ctx, f.DB.Servers[1])
			out, code := remora(t, ctx, f, "switchover", fleet.Cluster)
			t.Logf("exit code %d: %s", code, out)
			clientsWrite(t, ctx, f)
			if primary, err := f.Primary(ctx); err != nil || primary != f.DB.Primary() {
				return // the switchover has removed it
			}
			must(t, f.DB.Primary().Kill())
			if b.byHand != "" && lab.DefaultFlavor() == lab.MariaDB {
				eventually(t, ctx, "the statement that a person has to run", func() (bool, string) {
					c, err := status(ctx, f)
					return err == nil && strings.Contains(c.Message, b.byHand), c.Message
				})
				must(t, f.DB.Servers[1].Exec(ctx, b.byHand))
			}
			clientsWrite(t, ctx, f)
		})
	}
}

// If another replica is available, no session is killed.
func TestAFailoverLeavesABackupAlone(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3}})
	backup := blockers[0].holdUp(t, ctx, f.DB.Servers[1])
	eventually(t, ctx, "the leader to know of the lock", func() (bool, string) {
		out, _ := remora(t, ctx, f, "switchover", fleet.Cluster, "--to", f.DB.Servers[1].Addr, "--dry-run")
		return strings.Contains(out, "a global read lock (for example, from a backup) is blocking writes"), out
	})
	must(t, f.DB.Primary().Kill())
	clientsWrite(t, ctx, f)
	_, err := backup.ExecContext(ctx, "UNLOCK TABLES")
	must(t, err)
}
