package mysql

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	gomysql "github.com/go-mysql-org/go-mysql/client"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/lab"
)

// rewriting returns an address at which a server gets changed queries, so that it behaves like
// another release, or fails. Use it with relayConfig.
func rewriting(t *testing.T, to *lab.Server, rewrite func(query string) string) topology.Addr {
	const comQuery = "\x03"
	return fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		server, err := net.Dial("tcp", to.Addr)
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			defer c.Close()
			_, _ = io.Copy(c, server)
		}()
		for header := make([]byte, 4); ; {
			if _, err := io.ReadFull(c, header); err != nil {
				return
			}
			payload := make([]byte, binary.LittleEndian.Uint32(header)&0xffffff)
			if _, err := io.ReadFull(c, payload); err != nil {
				return
			}
			text := string(payload)
			if query, isQuery := strings.CutPrefix(text, comQuery); isQuery && header[3] == 0 {
				text = comQuery + rewrite(query)
			}
			_, _ = server.Write(fakeserver.Packet(header[3], text)) // the server may have ended the session
		}
	})
}

// failWith returns a statement that fails with an error number.
func failWith(number int) string {
	return fmt.Sprintf("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO=%d", number)
}

// readOnlyLevel gives a read-only server the levels of MariaDB 12.
type readOnlyLevel struct {
	mu    sync.Mutex
	level string
}

var dependsOnLevel = regexp.MustCompile(`SET GLOBAL read_only=[\w']+|@@global.read_only AS read_only|` +
	`SET GLOBAL gtid_slave_pos='[^']*'|START TRANSACTION READ WRITE|^ALTER DEFINER.*`)

func (l *readOnlyLevel) rewrite(query string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return dependsOnLevel.ReplaceAllStringFunc(query, func(part string) string {
		level, isSet := strings.CutPrefix(part, "SET GLOBAL read_only=")
		switch {
		case isSet:
			l.level = strings.Trim(level, "'")
			return strings.Replace(part, "'"+l.level+"'", "1", 1)
		case strings.HasPrefix(part, "@@"):
			return "'" + l.level + "' AS read_only"
		case l.level == "NO_LOCK_NO_ADMIN":
			return failWith(client.ServerReadOnly)
		}
		return part
	})
}

func (l *readOnlyLevel) expect(t *testing.T, after, want string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.level != want {
		t.Errorf("after %s, read_only is %s", after, l.level)
	}
}

func TestAServerWithNoAdminWritesIsRevertedRejoinedAndPromoted(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	primary, old, extra := errantReplica(t, "INSERT INTO lab.writes VALUES (9, 9)")
	ctx, s, level := testContext(t), servers(t, relayConfig()), &readOnlyLevel{level: "NO_LOCK_NO_ADMIN"}
	at := rewriting(t, old, level.rewrite)
	must(t, old.Exec(ctx, "STOP SLAVE", "RESET SLAVE ALL", "SET SESSION sql_log_bin=0",
		"CREATE EVENT lab.daily ON SCHEDULE EVERY 1 DAY DO DO 1", "SET SESSION sql_log_bin=1"))

	_, err := s.Revert(ctx, RevertRequest{Server: at, Set: extra})
	must(t, err)
	level.expect(t, "the revert", "NO_LOCK_NO_ADMIN")

	must(t, s.Do(ctx, model.Step{Kind: model.Repoint, Target: at, Source: addr(primary)}))
	level.expect(t, "the repoint", "NO_LOCK_NO_ADMIN")
	expectEnabled(t, old, "after the repoint", 0)
	write(t, primary, 2)
	hasWritten(t, old, 2)

	must(t, s.Do(ctx, model.Step{Kind: model.Promote, Target: at, Events: &topology.Events{}}))
	level.expect(t, "the promotion", "0")
	expectEnabled(t, old, "after the promotion", 1)
}

// A variable with several values stands for read_only, so that the server executes the statements.
func TestTheServerRestoresTheLevelOfReadOnlyAfterAnError(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	server := alone(t, lab.ServerOptions{})
	ctx := testContext(t)
	must(t, server.SetWritable(ctx, false))
	at := rewriting(t, server, strings.NewReplacer("@@global.read_only AS", "'NO_LOCK_NO_ADMIN' AS",
		"read_only='NO_LOCK'", "rpl_semi_sync_master_wait_point='AFTER_COMMIT'",
		"read_only='NO_LOCK_NO_ADMIN'", "rpl_semi_sync_master_wait_point='AFTER_SYNC'",
		"gtid_slave_pos='", "gtid_slave_pos='wrong").Replace)
	must(t, server.Exec(ctx, "SET GLOBAL rpl_semi_sync_master_wait_point='AFTER_COMMIT'"))
	err := servers(t, relayConfig()).Do(ctx, model.Step{Kind: model.Repoint, Target: at, Source: "127.0.0.1:1"})
	const wrongGTIDList = 1941
	if got := look(t, server).SemiSync.WaitPoint; client.ErrorNumber(err) != wrongGTIDList || got != "AFTER_SYNC" {
		t.Errorf("the variable is %s after %v", got, err)
	}
}

func TestAStricterLevelOfReadOnlyCountsAndStays(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	server := alone(t, lab.ServerOptions{})
	ctx := testContext(t)
	d, err := dialect.Of("12.3.3-MariaDB")
	must(t, err)
	for before, want := range map[string]string{"OFF": "ON", "ON": "ON", "NO_LOCK": "NO_LOCK"} {
		query := strings.NewReplacer("@@GLOBAL.read_only", "'"+before+"'", "SET GLOBAL read_only=", ", ")
		row, err := server.Row(ctx, query.Replace(d.Texts().ReadOnly+d.SetReadOnly(true).SQL+" AS level"))
		if err != nil || row["level"] != want || (row["closed"] == "1") != (before != "OFF") {
			t.Errorf("with %s: %v, %v", before, row, err)
		}
	}
	must(t, server.Exec(ctx, d.SetReadOnly(true).SQL))
	if look(t, server).Writable() {
		t.Error("the server is writable")
	}
}

// MariaDB 12.3 refuses RESET MASTER while somebody reads the binary log, and waits for a backup.
func TestARevertResetsTheBinaryLogsInSpiteOfAReader(t *testing.T) {
	only(t, lab.MariaDB, "MySQL does not refuse that")
	_, old, extra := errantReplica(t, "INSERT INTO lab.writes VALUES (9, 9)")
	var reconnects atomic.Int32
	var hasBackup atomic.Bool
	at := rewriting(t, old, func(query string) string {
		if !strings.Contains(query, "RESET MASTER") {
			return query
		}
		if hasBackup.Load() && strings.Contains(query, "lock_wait_timeout") {
			return failWith(client.LockWaitTimeout)
		}
		if reconnects.Add(-1) >= 0 {
			readBinlog(t, old)
		}
		return "BEGIN NOT ATOMIC IF EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump')" +
			" THEN " + failWith(4243) + "; END IF; END; " + query
	})
	s := servers(t, relayConfig())
	hasBackup.Store(true)
	_, err := s.Revert(testContext(t), RevertRequest{Server: at, Set: extra})
	if err == nil || !strings.Contains(err.Error(), "backup") {
		t.Errorf("during a backup: %v", err)
	}
	hasBackup.Store(false)
	reconnects.Store(1000)
	_, err = s.Revert(testContext(t), RevertRequest{Server: at, Set: extra})
	if err == nil || !strings.Contains(err.Error(), "stop that reader") {
		t.Errorf("with a reader that is always faster: %v", err)
	}
	reconnects.Store(2)
	_, err = s.Revert(testContext(t), RevertRequest{Server: at, Set: extra})
	must(t, err)
	if st := look(t, old); st.Executed.Contains(extra) || st.HasUnprovedRevert {
		t.Errorf("the server is at %s", st.Executed)
	}
}

// readBinlog connects a reader of the binary log that does not register as a replica.
func readBinlog(t *testing.T, s *lab.Server) {
	conn, err := gomysql.Connect(s.Addr, lab.ReplUser.Name, lab.ReplUser.Password, "")
	if err != nil {
		t.Error(err)
		return
	}
	t.Cleanup(func() { conn.Close() })
	_, _ = conn.Execute("SET @master_binlog_checksum='NONE', @mariadb_slave_capability=4")
	conn.ResetSequence()
	const header, dumpFromStart = "\x00\x00\x00\x00", "\x12\x04\x00\x00\x00\x00\x00\x63\x00\x00\x00"
	_ = conn.WritePacket([]byte(header + dumpFromStart)) // the next call has the error
	if _, err := conn.ReadPacket(); err != nil {
		t.Error(err)
	}
}
