package mysql

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

var errNeedsBinlogProgram = errors.New("the events are not applied, because some of them need mysqlbinlog")

// applySQL sends a script through the command line client, as an operator does.
func (s *caseServer) applySQL(t *testing.T, script []byte) error {
	t.Helper()
	program, err := exec.LookPath("mariadb")
	if err != nil {
		suite.Missing(t, "the client mariadb")
	}
	client := exec.CommandContext(testContext(t), program, "--no-defaults", "--protocol=tcp", "--host="+s.Host,
		"--port="+strconv.Itoa(s.Port), "--user="+lab.RootUser.Name, "--password="+lab.RootUser.Password, "--local-infile")
	client.Stdin = bytes.NewReader(script)
	if out, err := client.CombinedOutput(); err != nil {
		at := max(0, bytes.LastIndex(out, []byte("ERROR")))
		return fmt.Errorf("%w: %.300s\n%.600s", err, out[at:], out[:at])
	}
	return nil
}

// applyEvents applies a binary log file, with mariadb-binlog if possible.
func (s *caseServer) applyEvents(t *testing.T, events []byte) error {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "saved.binlog")
	must(t, os.WriteFile(file, events, 0o600))
	program, err := exec.LookPath("mariadb-binlog")
	if err != nil || s.Flavor() != lab.MariaDB {
		statements, err := binlogStatements(file, s.Flavor())
		if err != nil {
			return err
		}
		return s.inSession(t, statements, nil)
	}
	var complaints bytes.Buffer
	decode := exec.CommandContext(testContext(t), program, "--no-defaults", "--verify-binlog-checksum", "--local-load="+dir, file)
	decode.Stderr = &complaints
	script, err := decode.Output()
	if err != nil {
		return fmt.Errorf("mariadb-binlog: %w: %s", err, &complaints)
	}
	return s.applySQL(t, script)
}

// binlogStatements does the work of mysqlbinlog for row events and simple statements.
func binlogStatements(file string, flavor lab.Flavor) ([]string, error) {
	parser := replication.NewBinlogParser()
	parser.SetFlavor(string(flavor))
	parser.SetVerifyChecksum(true)
	parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		_, err := e.DecodeHeader(data)
		return err
	})
	script := &binlogScript{statements: []string{"USE work"}}
	err := parser.ParseFile(file, 0, script.add)
	if script.needsProgram {
		return nil, errNeedsBinlogProgram
	}
	return script.statements, err
}

type binlogScript struct {
	statements   []string
	pending      []byte // the events of the current statement
	needsProgram bool
}

func (s *binlogScript) flush(more ...string) {
	s.statements = append(append(s.statements, "BINLOG '"+base64.StdEncoding.EncodeToString(s.pending)+"'"), more...)
	s.pending = nil
}

func (s *binlogScript) add(event *replication.BinlogEvent) error {
	switch e := event.Event.(type) {
	case *replication.FormatDescriptionEvent:
		s.pending = slices.Clone(event.RawData)
		s.flush("/*!80000 SET gtid_next='AUTOMATIC' */")
	case *replication.TableMapEvent:
		s.pending = append(s.pending, event.RawData...)
	case *replication.RowsEvent:
		s.pending = append(s.pending, event.RawData...)
		if e.Flags&replication.RowsEventStmtEndFlag != 0 {
			s.flush()
		}
	case *replication.MariadbGTIDEvent:
		s.statements = append(s.statements, "BEGIN")
	case *replication.XIDEvent:
		s.statements = append(s.statements, "COMMIT")
	case *replication.QueryEvent:
		const modeAt = 6 // after the flags of the session, and the codes of both
		s.statements = append(s.statements, fmt.Sprint("SET sql_mode=", binary.LittleEndian.Uint64(e.StatusVars[modeAt:])),
			string(e.Query))
	case *replication.TransactionPayloadEvent:
		for _, inner := range e.Events { // they have no checksums
			const sizeAt = 9
			raw := slices.Clone(inner.RawData)
			binary.LittleEndian.PutUint32(raw[sizeAt:], uint32(len(raw)+crc32.Size))
			inner.RawData = binary.LittleEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw))
			if err := s.add(inner); err != nil {
				return err
			}
		}
	}
	s.needsProgram = s.needsProgram || slices.Contains(eventsForTheProgram, event.Header.EventType)
	return nil
}

// eventsForTheProgram are those that binlogStatements cannot apply. A BINLOG statement accepts no
// compressed event of MariaDB.
var eventsForTheProgram = []replication.EventType{
	replication.INTVAR_EVENT, replication.RAND_EVENT, replication.USER_VAR_EVENT, replication.BEGIN_LOAD_QUERY_EVENT,
	replication.XA_PREPARE_LOG_EVENT, replication.MARIADB_QUERY_COMPRESSED_EVENT,
	replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1, replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1,
	replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1,
}
