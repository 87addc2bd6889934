package binlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
)

// fuzzMemory limits the memory that is allocated for any input, in bytes.
const fuzzMemory = 256 << 20

// bounded fails if a call allocates more than fuzzMemory.
func bounded(t *testing.T, call func()) {
	t.Helper()
	if took := fakeserver.Allocated(call); took > fuzzMemory {
		t.Fatalf("it allocated %d MiB", took>>20)
	}
}

// together encodes events for FuzzBinlogEvents: for each one the type, the size of the body, and
// the body.
func together(events ...string) (b []byte) {
	for _, e := range events {
		b = append(b, e[eventKind], byte(len(e)-replication.EventHeaderSize), byte((len(e)-replication.EventHeaderSize)>>8))
		b = append(b, e[replication.EventHeaderSize:]...)
	}
	return b
}

// FuzzBinlogEvents reads the events of one transaction.
func FuzzBinlogEvents(f *testing.F) {
	table := eventOf(replication.TABLE_MAP_EVENT, twoColumns)
	rows := eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+"\x02\xff"+"\x00\x07\x00\x00\x00\x01x")
	f.Add(together(table, rows))
	f.Add(together(table, eventOf(replication.UPDATE_ROWS_EVENTv2,
		rowsHead+"\x02\x00\x02\xff\xff\x00\x07\x00\x00\x00\x01x\x01\x01y")))
	f.Add(together(eventOf(replication.TRANSACTION_PAYLOAD_EVENT, payloadHead+zstdOf(table+rows))))
	f.Add(together(eventOf(replication.TRANSACTION_PAYLOAD_EVENT, payloadHead+zstdOf(strings.Repeat("\x00", 1<<20)))))
	f.Add(together(table, eventOf(replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1,
		rowsHead+"\x02\xff"+zlibOf("\x00\x07\x00\x00\x00\x01x", 7))))
	f.Add(together(eventOf(replication.QUERY_EVENT,
		"\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00ab\x00CREATE TABLE b (i INT)"),
		eventOf(replication.INTVAR_EVENT, "\x0212345678")))
	f.Add(together(eventOf(replication.MARIADB_QUERY_COMPRESSED_EVENT,
		"\x01\x00\x00\x00\x00\xc9\x00\x00\x00\x00\x00\x00\x00b\xcd X\x00\x00\x01\x00\x00\x00\x00")))
	for _, kind := range []struct{ kind, meta, value string }{
		{"\xf6", "\x1e\x0a", strings.Repeat("\x80", 14)}, {"\xfe", "\xf7\x01", "\x01"}, {"\xfe", "\xfe\x28", "\x02ab"},
		{"\x12", "\x06", "\x99\xb2\x00\x00\x00\x00\x00\x01"},
		{"\x11", "\x03", "\x60\x00\x00\x00\x00\x01"}, {"\x13", "\x02", "\x80\x00\x01\x02"},
		{"\x10", "\x00\x05", "\x00\x00\x00\x00\x01"}, {"\xfc", "\x02", "\x02\x00ab"},
		{"\xf5", "\x01", "\x0a\x02\x01\x00\x09\x00\x05\x07\x00\x00\x00"}, {"\xf5", "\x01",
			"\x0f\x00\x01\x00\x0e\x00\x0b\x00\x01\x00\x0c\x0c\x00a\x01b"},
	} {
		f.Add(together(eventOf(replication.TABLE_MAP_EVENT, ofType(1, kind.kind[0], kind.meta)),
			eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+"\x01\xff\x00"+kind.value)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		events := []string{formatEvent(), eventOf(replication.MARIADB_GTID_EVENT, gtidEvent)}
		for len(b) >= 3 {
			size := min(int(b[1])|int(b[2])<<8, len(b)-3)
			events = append(events, eventOf(replication.EventType(b[0]), string(b[3:3+size])))
			b = b[3+size:]
		}
		packets := bytesOfPackets(events...)
		bounded(t, func() {
			sql, _, _ := readAll(streamOf(bytes.NewReader(packets)))
			checkSaved(t, sql)
		})
	})
}

// FuzzBinlogStart reads the events with the transactions before a binary log.
func FuzzBinlogStart(f *testing.F) {
	f.Add([]byte("0001"), true)
	f.Add([]byte("\x01\x00\x00\x10\x00\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00"), true)
	f.Add([]byte("\x00\x00\x00\x01\x00\x00\x00\x00"), false)
	f.Add([]byte("\x01\x01\x00\x00\x00\x00\x00\x01"+strings.Repeat("\x11",
		16)+"\x04ab"+"\x01\x00\x00\x00\x00\x00\x00\x00"+"\x01\x00\x00\x00\x00\x00\x00\x00"+
		"\x06\x00\x00\x00\x00\x00\x00\x00"), false)
	f.Fuzz(func(t *testing.T, b []byte, maria bool) {
		read := previousGTIDs
		if maria {
			read = gtidList
		}
		bounded(t, func() { _, _ = read(b) })
	})
}

// FuzzBinlogPackets reads random packets of a binary log stream.
func FuzzBinlogPackets(f *testing.F) {
	f.Add([]byte(eventPackets(formatEvent(), eventOf(replication.MARIADB_GTID_EVENT, gtidEvent),
		eventOf(replication.XID_EVENT, "12345678"))))
	f.Add(fakeserver.Packet(0, "\xff\x01\x02#HY000no"))
	f.Add(fakeserver.Packet(0, "\xfe\x00\x00\x02\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		bounded(t, func() { _, _, _ = readAll(streamOf(bytes.NewReader(b))) })
	})
}

// FuzzSavedSQL writes random names and texts of a server into a file for the mysql client. Each
// line must be a comment or one complete statement of Remora.
func FuzzSavedSQL(f *testing.F) {
	f.Add("j\nDROP DATABASE app; -- ", "{}", "CREATE TABLE t (i INT)", "app", uint64(0), "json")
	f.Add("a`b\\", "'; DROP DATABASE app; -- ", "CREATE TABLE t (a INT COMMENT '\\', b INT COMMENT ') ;"+
		" DROP DATABASE app; -- ')", "a`;\n\\! date", uint64(1<<20), "varchar")
	f.Add("i", "1; DROP DATABASE app", "system date", "x", uint64(4), "decimal")
	f.Add("i", "x", "ALTER TABLE t ENGINE=InnoDB /*", "x", uint64(0), "uuid")
	f.Add("u\nDROP DATABASE IF EXISTS prod; -- x", "a\nDROP DATABASE prod;",
		"CREATE TABLE lab.y (a INT COMMENT '; DROP DATABASE prod; -- ') -- the end", "lab", uint64(0), "varchar")
	f.Fuzz(func(t *testing.T, name, value, text, schema string, mode uint64, kind string) {
		tab := &table{name: sqltext.QuoteName(schema) + "." + sqltext.QuoteName(name),
			columns: []column{{name: name, kind: kind, charset: schema}}}
		row := newImage(&rows{table: tab}, []any{value}, nil)
		vars := binary.LittleEndian.AppendUint64([]byte{varMode}, mode)
		for _, flavor := range []gtid.Flavor{gtid.MariaDB, gtid.MySQL} {
			s := &script{now: scriptTransaction{flavor: flavor}}
			s.lacks(row.lacks, text)
			run(&s.text, row.insert(), "", flavor)
			s.addStatement(newStatement(&replication.QueryEvent{Query: []byte(text), Schema: []byte(schema), StatusVars: vars}, 1))
			checkSaved(t, s.text.String()+"-- "+s.now.why+"\n")
		}
	})
}

// checkSaved reads a file of statements like the mysql client.
func checkSaved(t *testing.T, text string) {
	t.Helper()
	lines := bufio.NewScanner(strings.NewReader(text))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if strings.ContainsAny(line, "\r\x00\x1a") {
			t.Errorf("a control character in %q", line)
		}
		if line == "" || (strings.HasPrefix(line, "--") && (len(line) == 2 || line[2] == ' ')) {
			continue
		}
		if verb, _, _ := strings.Cut(line, " "); !startsPlainly.MatchString(line) && verb != "USE" && verb != "PREPARE" &&
			verb != "EXECUTE" && line != "BEGIN;" && line != "COMMIT;" && line != "ROLLBACK;" {
			t.Errorf("a line begins with %q: %q", verb, line)
		}
		if end := statementEnd(line); end != len(line)-1 {
			t.Errorf("the statement ends at %d of %d: %q", end, len(line), line)
		}
	}
}

// statementEnd returns the index of the first semicolon that ends a statement. It returns -1 if
// there is none, or if the line is a command of the client.
func statementEnd(line string) int {
	quote := byte(0)
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && quote == 0:
			return -1
		case c == '\\' && quote != '`':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'', c == '"', c == '`':
			quote = c
		case c == ';':
			return i
		case strings.HasPrefix(line[i:], "/*"):
			end := strings.Index(line[i+2:], "*/")
			if end < 0 {
				return -1
			}
			i += 2 + end + 1
		}
	}
	return -1
}

// FuzzJSON decodes documents of MySQL's binary format.
func FuzzJSON(f *testing.F) {
	f.Add([]byte("\x02\x01\x00\x09\x00\x05\x07\x00\x00\x00"))
	f.Add([]byte("\x00\x01\x00\x0e\x00\x0b\x00\x01\x00\x0c\x0c\x00a\x01b"))
	f.Add([]byte("\x02\x01\x00\x09\x00\x02\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) == 0 || len(b) > 1<<15 {
			return
		}
		events := []string{formatEvent(), eventOf(replication.MARIADB_GTID_EVENT, gtidEvent),
			eventOf(replication.TABLE_MAP_EVENT, ofType(1, gomysql.MYSQL_TYPE_JSON, "\x04")),
			eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+"\x01\xff\x00"+string(binary.LittleEndian.AppendUint32(nil,
				uint32(len(b))))+string(b))}
		bounded(t, func() { _, _, _ = readAll(streamOf(bytes.NewReader(bytesOfPackets(events...)))) })
	})
}

// BenchmarkDamagedRows measures what the checks of rows add to the library. It replaces each byte
// of a row by each other value, and counts the damaged rows that the library decodes without an
// error although the checks reject them. A memory limit would not stop these rows from being saved
// or reverted.
func BenchmarkDamagedRows(b *testing.B) {
	table := &replication.TableMapEvent{ColumnCount: 3, ColumnMeta: []uint16{18 << 8, 16, 2},
		ColumnType: []byte{gomysql.MYSQL_TYPE_NEWDECIMAL, gomysql.MYSQL_TYPE_VARCHAR, gomysql.MYSQL_TYPE_BLOB}}
	const row = "\x00" + "\x80\x00\x00\x01\x00\x00\x00\x02" + "\x03abc" + "\x02\x00de"
	var rejected, unnoticed float64
	for b.Loop() {
		rejected, unnoticed = 0, 0
		for n := range 256 * len(row) {
			data := []byte(row)
			data[n/256] = byte(n)
			e := &replication.RowsEvent{Table: table, ColumnCount: table.ColumnCount, ColumnBitmap1: []byte{0xff}}
			if _, err := new(rawImage).read(table, e.ColumnBitmap1, data); err == nil {
				continue
			}
			if rejected++; e.DecodeData(0, data[:len(row):len(row)]) == nil {
				unnoticed++
			}
		}
	}
	b.ReportMetric(rejected, "rejected")
	b.ReportMetric(unnoticed, "unnoticed-by-library")
}
