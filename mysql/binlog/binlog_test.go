package binlog

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	mysqlpacket "github.com/go-mysql-org/go-mysql/packet"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/suite"
)

// sent is a connection with data that a server has sent. Nothing follows.
type sent struct {
	net.Conn
	io.Reader
}

func (s sent) Read(b []byte) (int, error) { return s.Reader.Read(b) }

func (s sent) Close() error { return nil }

// streamOf returns a stream that reads events from packets.
func streamOf(packets io.Reader) *stream {
	return &stream{conn: &client.Conn{Conn: mysqlpacket.NewBufferedConn(sent{Reader: packets}, 4096)},
		parser: replication.NewBinlogParser(), stop: func() bool { return true }}
}

// eventOf returns an event in the format of the binary log.
func eventOf(kind replication.EventType, body string) string {
	head := append([]byte{1, 0, 0, 0, byte(kind)}, 1, 0, 0, 0)
	head = binary.LittleEndian.AppendUint32(head, uint32(replication.EventHeaderSize+len(body)))
	return string(append(head, 0, 0, 0, 0, 0, 0)) + body
}

// eventPackets returns packets with one event each.
func eventPackets(events ...string) string {
	var b strings.Builder
	for i, e := range events {
		b.Write(fakeserver.Packet(byte(i), "\x00"+e))
	}
	return b.String()
}

// formatEvent returns the first event of a binary log: the version of the format, the version of
// the server, a time, and the sizes of event headers.
func formatEvent() string {
	heads := bytes.Repeat([]byte{8}, 42)
	heads[replication.WRITE_ROWS_EVENTv2-1], heads[replication.UPDATE_ROWS_EVENTv2-1] = 10, 10
	return eventOf(replication.FORMAT_DESCRIPTION_EVENT, "\x04\x008.4.0"+strings.Repeat("\x00",
		45+4)+string(rune(replication.EventHeaderSize))+string(heads)+"\x00\x00\x00\x00\x00")
}

const (
	gtidEvent = "\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	// twoColumns is the table a.b with an INT and a VARCHAR(16).
	twoColumns = "\x01\x00\x00\x00\x00\x00\x01\x00\x01a\x00\x01b\x00\x02\x03\x0f\x02\x10\x00\x03"
	rowsHead   = "\x01\x00\x00\x00\x00\x00\x01\x00" // for that table, with the flag for the end of the statement
)

// ofType returns the definition of a table a.b whose columns all have the same type.
func ofType(columns int, kind byte, meta string) string {
	count := string([]byte{0xfc, byte(columns), byte(columns >> 8)})
	size := len(meta) * columns
	return twoColumns[:14] + count + strings.Repeat(string([]byte{kind}), columns) +
		string([]byte{0xfc, byte(size), byte(size >> 8)}) +
		strings.Repeat(meta, columns) + strings.Repeat("\xff", (columns+7)/8)
}

// noTables is a server without tables.
type noTables struct{}

func (noTables) Query(_ context.Context, statements string) ([]sqltext.Result, error) {
	return make([]sqltext.Result, strings.Count(statements, ";")+1), nil
}

// knownTables returns definitions that need no server.
func knownTables(tables ...*table) definitions {
	d := definitions{server: noTables{}, tables: map[string]*table{}}
	for _, t := range tables {
		d.tables[t.name] = t
	}
	return d
}

// readAll saves the transaction 0-1-5, and returns its SQL. It knows the columns of the table a.b.
func readAll(s *stream) (sql string, _ Saved, _ error) {
	var text strings.Builder
	to := &saver{events: limitedWriter{to: io.Discard, left: 1 << 30}, definitions: knownTables(&table{name: "`a`.`b`",
		columns: []column{{name: "i", kind: "int"}, {name: "v", kind: "varchar", charset: "utf8mb4"}}})}
	script, err := newScript(Files{SQL: &text, SQLLimit: 1 << 20}, &to.Saved)
	if err != nil {
		return "", Saved{}, err
	}
	defer script.close()
	to.sql = script
	r := &transactionReader{consumer: to, want: gtid.MustParse("0-1-5")}
	if err = r.readAll(context.Background(), s); errors.Is(err, gomysql.ErrBadConn) {
		err = r.end()
	}
	return text.String(), to.Saved, err
}

func zstdOf(text string) string {
	var b bytes.Buffer
	w, _ := zstd.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

// zlibOf compresses a text in the format of MariaDB, with any size in the header.
func zlibOf(text string, size uint32) string {
	var b bytes.Buffer
	b.Write(binary.BigEndian.AppendUint32([]byte{4}, size))
	w := zlib.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

// packetMax is the size of a packet that continues in the next one.
const packetMax = 1<<24 - 1

const payloadHead = "\x02\x01\x00\x00" // zstd compression, and the end of the fields

func TestEventsAreDecoded(t *testing.T) {
	row := "\x02\xff" + "\x00\x07\x00\x00\x00\x01x"
	want := "INSERT INTO `a`.`b` (`i`, `v`) VALUES (7, 'x')"
	table := eventOf(replication.TABLE_MAP_EVENT, twoColumns)
	for _, tc := range []struct {
		name   string
		events []string
	}{
		{"plain", []string{table, eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+row)}},
		{"a compressed transaction", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			payloadHead+zstdOf(table+eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+row)))}},
		{"a transaction that is not compressed", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			"\x02\x03\xfc\xff\x00\x00"+table+eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+row))}},
		{"a compressed event", []string{table, eventOf(replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1,
			rowsHead+row[:2]+zlibOf(row[2:], uint32(len(row)-2)))}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			sql, _, err := readAll(streamOf(strings.NewReader(eventPackets(append([]string{formatEvent(),
				eventOf(replication.MARIADB_GTID_EVENT, gtidEvent)}, tc.events...)...))))
			must(t, err)
			if !strings.Contains(sql, "\n"+want+";\n") {
				t.Error(sql)
			}
		})
	}
}

// A short event can contain large sizes. Memory and time must depend only on the received bytes.
func TestMemoryDependsOnTheReceivedBytes(t *testing.T) {
	zeros := strings.Repeat("\x00", eventLimit+1)
	manyColumns, nulls := ofType(4000, gomysql.MYSQL_TYPE_TINY, ""), "\xfc\xa0\x0f"+strings.Repeat("\xff", 500)
	oneOf := func(kind byte, meta, value string) []string {
		return []string{eventOf(replication.TABLE_MAP_EVENT, ofType(1, kind, meta)),
			eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+"\x01\xff\x00"+value)}
	}
	statement := strings.Repeat("\x00", 13) + "\x00"
	for _, tc := range []struct {
		name   string
		events []string
		fails  error
	}{
		{"a large event", []string{eventOf(replication.QUERY_EVENT, zeros)}, ErrTooLarge},
		{"rows without columns", []string{eventOf(replication.TABLE_MAP_EVENT, twoColumns),
			eventOf(replication.UPDATE_ROWS_EVENTv1, rowsHead+strings.Repeat("\x00", 11))}, sqltext.ErrMalformed},
		{"rows with no column in them", []string{eventOf(replication.TABLE_MAP_EVENT, twoColumns),
			eventOf(replication.UPDATE_ROWS_EVENTv1, rowsHead+"\x02\x00\x00\x01")}, sqltext.ErrMalformed},
		{"rows of other columns", []string{eventOf(replication.TABLE_MAP_EVENT, twoColumns),
			eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+nulls+strings.Repeat("\xff", 5000))}, sqltext.ErrMalformed},
		{"many columns in few bytes", []string{eventOf(replication.TABLE_MAP_EVENT, manyColumns),
			eventOf(replication.WRITE_ROWS_EVENTv1, rowsHead+nulls+strings.Repeat("\xff", 500*4))}, nil},
		{"a compressed transaction of zeros", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			payloadHead+zstdOf(zeros))}, sqltext.ErrMalformed},
		{"a large event that is compressed", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			payloadHead+zstdOf(eventOf(replication.QUERY_EVENT, zeros)))}, ErrTooLarge},
		{"a compressed transaction in another", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			payloadHead+zstdOf(eventOf(replication.TRANSACTION_PAYLOAD_EVENT, payloadHead)))}, sqltext.ErrMalformed},
		{"a compressed transaction that is cut off",
			[]string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
				payloadHead+zstdOf(eventOf(replication.XID_EVENT, "12345678"+zeros[:9])[:30]))}, sqltext.ErrMalformed},
		{"a window of 512 MiB", []string{eventOf(replication.TRANSACTION_PAYLOAD_EVENT,
			payloadHead+"\x28\xb5\x2f\xfd\x00\x98\x01\x00\x00")}, sqltext.ErrMalformed},
		{"a compressed statement that claims much", []string{eventOf(replication.MARIADB_QUERY_COMPRESSED_EVENT,
			statement+zlibOf("x", 1<<32-1))}, ErrTooLarge},
		{"a compressed statement that claims little",
			[]string{eventOf(replication.MARIADB_QUERY_COMPRESSED_EVENT, statement+zlibOf(zeros, 10))}, sqltext.ErrMalformed},
		{"a compressed statement that claims 130 GiB",
			[]string{eventOf(replication.MARIADB_QUERY_COMPRESSED_EVENT,
				"\x01\x00\x00\x00\x00\xc9\x00\x00\x00\x00\x00\x00\x00b\xcd X\x00\x00\x01\x00\x00\x00\x00")}, ErrTooLarge},
		{"a text that claims much", oneOf(gomysql.MYSQL_TYPE_BLOB, "\x04", "\xff\xff\xff\xff"), sqltext.ErrMalformed},
		{"a DECIMAL with more than nine digits in four bytes", oneOf(gomysql.MYSQL_TYPE_NEWDECIMAL, "\x12\x00",
			"\xff\xff\xff\xff\xff\xff\xff\xff"), sqltext.ErrMalformed},
		{"JSON in itself", oneOf(gomysql.MYSQL_TYPE_JSON, "\x01", "\x0a\x02\x01\x00\x09\x00\x02\x00\x00\x00\x00"),
			sqltext.ErrMalformed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			packets := bytesOfPackets(append([]string{formatEvent(), eventOf(replication.MARIADB_GTID_EVENT, gtidEvent)},
				tc.events...)...)
			var sql string
			var err error
			if took := fakeserver.Allocated(func() { sql, _, err = readAll(streamOf(bytes.NewReader(packets))) }); took > 40<<20 {
				t.Errorf("it allocated %d MiB", took>>20)
			}
			// The copy of the events is complete nevertheless.
			if err != nil || (tc.fails != nil && !strings.Contains(sql, tc.fails.Error())) {
				t.Errorf("error %v, want a comment about %v:\n%.1000s", err, tc.fails, sql)
			}
		})
	}
}

// bytesOfPackets returns packets with events. A large event uses several packets.
func bytesOfPackets(events ...string) (b []byte) {
	seq := byte(0)
	for _, e := range events {
		for e = "\x00" + e; ; e = e[packetMax:] {
			b = append(b, fakeserver.Packet(seq, e[:min(len(e), packetMax)])...)
			if seq++; len(e) < packetMax {
				break
			}
		}
	}
	return b
}

func TestUnneededEventsAreNotKept(t *testing.T) {
	large := eventOf(replication.QUERY_EVENT, strings.Repeat("x", 64<<20))
	packets := bytesOfPackets(formatEvent(), large, eventOf(replication.MARIADB_GTID_EVENT, gtidEvent),
		eventOf(replication.XID_EVENT, "12345678"))
	var err error
	if took := fakeserver.Allocated(func() { _, _, err = readAll(streamOf(bytes.NewReader(packets))) }); took > 1<<20 ||
		err != nil {
		t.Errorf("an event that is not wanted allocated %d KiB: %v", took>>10, err)
	}
}

// endless sends packets that all continue in the next one.
type endless struct {
	begin []byte
	seq   byte
}

func (e *endless) Read(b []byte) (int, error) {
	if len(e.begin) == 0 {
		e.begin = fakeserver.Packet(e.seq, strings.Repeat("x", packetMax))
		e.seq++
	}
	n := copy(b, e.begin)
	e.begin = e.begin[n:]
	return n, nil
}

func TestTheSizeOfAnEventIsLimited(t *testing.T) {
	head := eventOf(replication.QUERY_EVENT, "")
	for name, want := range map[string]bool{"wanted": true, "not wanted": false} {
		first := fakeserver.Packet(0, "\x00"+head+strings.Repeat("x", packetMax-1-len(head)))
		s := streamOf(&endless{begin: first, seq: 1})
		var err error
		took := fakeserver.Allocated(func() { _, err = s.next(func(replication.EventType) bool { return want }) })
		if !errors.Is(err, sqltext.ErrMalformed) || took > 1<<20 {
			t.Errorf("%s: %d KiB, %v", name, took>>10, err)
		}
	}
}

func TestGTIDListsOfBinaryLogs(t *testing.T) {
	origin := strings.Repeat("\x11", 16)
	one := "\x01\x00\x00\x00\x00\x00\x00\x00"
	interval := one + "\x06\x00\x00\x00\x00\x00\x00\x00"
	for _, tc := range []struct {
		name, body string
		kind       replication.EventType
		want       string // empty: an error
	}{
		{"MariaDB", "\x02\x00\x00\x10" + "\x00\x00\x00\x00\x01\x00\x00\x00" + one + "\x01\x00\x00\x00\x02\x00\x00\x00" + one,
			replication.MARIADB_GTID_LIST_EVENT, "0-1-1,1-2-1"},
		{"MariaDB, 20 million", "0001", replication.MARIADB_GTID_LIST_EVENT, ""},
		{"MySQL", one + origin + one + interval, replication.PREVIOUS_GTIDS_EVENT,
			"11111111-1111-1111-1111-111111111111:1-5"},
		{"MySQL with tags", "\x01\x02\x00\x00\x00\x00\x00\x01" + origin + "\x00" + one + interval + origin + "\x04ab" + one +
			interval, replication.PREVIOUS_GTIDS_EVENT,
			"11111111-1111-1111-1111-111111111111:1-5:ab:1-5"},
		{"MySQL, 16 million", "\x00\x00\x00\x01\x00\x00\x00\x00", replication.PREVIOUS_GTIDS_EVENT, ""},
		{"MySQL, 2^32", "\x00\x00\x00\x00\x01\x00\x00\x00", replication.PREVIOUS_GTIDS_EVENT, ""},
		{"MySQL, 2^60 intervals", one + origin + "\x00\x00\x00\x00\x00\x00\x00\x10", replication.PREVIOUS_GTIDS_EVENT, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := streamOf(strings.NewReader(eventPackets(formatEvent(), eventOf(tc.kind, tc.body))))
			var set gtid.Set
			var err error
			if took := fakeserver.Allocated(func() { set, err = s.start() }); took > 1<<20 {
				t.Errorf("it allocated %d KiB", took>>10)
			}
			if set.String() != tc.want || errors.Is(err, sqltext.ErrMalformed) != (tc.want == "") {
				t.Errorf("%s, %v", set, err)
			}
		})
	}
}

func TestAnEventWithAWrongChecksumIsNotSaved(t *testing.T) {
	format := formatEvent()
	format = format[:len(format)-5] + "\x01" + format[len(format)-4:]
	withChecksum := func(kind replication.EventType, body string) string {
		event := []byte(eventOf(kind, body+"...."))[:replication.EventHeaderSize+len(body)]
		return string(binary.LittleEndian.AppendUint32(event, crc32.ChecksumIEEE(event)))
	}
	packets := eventPackets(format, withChecksum(replication.MARIADB_GTID_EVENT, gtidEvent),
		withChecksum(replication.XID_EVENT, "12345678"))
	for damage, want := range map[string]error{"12345678": nil, "12345679": sqltext.ErrMalformed} {
		if _, _, err := readAll(streamOf(strings.NewReader(strings.Replace(packets, "12345678", damage, 1)))); !errors.Is(err, want) {
			t.Errorf("%s: %v", damage, err)
		}
	}
}

func TestEachUnlistedEventPreventsARevert(t *testing.T) {
	for n := range 256 {
		kind := replication.EventType(n)
		isListed := isBetweenTransactions(kind) || beginsTransaction(kind) || slices.Contains([]replication.EventType{
			replication.XID_EVENT, replication.TABLE_MAP_EVENT, replication.ROWS_QUERY_EVENT,
			replication.MARIADB_ANNOTATE_ROWS_EVENT}, kind)
		if isListed {
			continue
		}
		sql, saved, err := readAll(streamOf(strings.NewReader(eventPackets(formatEvent(),
			eventOf(replication.MARIADB_GTID_EVENT, gtidEvent), eventOf(kind, strings.Repeat("\x03", 40))))))
		if err != nil || saved.Irreversible != 1 || saved.Comments == 0 {
			t.Errorf("type %d: %+v, %v\n%s", n, saved, err, sql)
		}
	}
}

func TestTheLoginForBinaryLogsIsLimited(t *testing.T) {
	at := fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		_, _ = c.Write(fakeserver.Greeting())
		_, _ = c.Read(make([]byte, 4096))
		for seq := byte(2); ; seq++ {
			if _, err := c.Write(fakeserver.Packet(seq, strings.Repeat("x", packetMax))); err != nil {
				return
			}
		}
	})
	logs := &Logs{User: "remora", Login: login.Options{Server: string(at), Password: "secret"}, Flavor: gtid.MariaDB}
	began := time.Now()
	var err error
	took := fakeserver.Allocated(func() { _, err = logs.open(t.Context(), "binlog.000001") })
	// This includes the memory of the simulated server.
	if err == nil || took > 200<<20 {
		t.Errorf("%d MiB in %v, %v", took>>20, time.Since(began), err)
	}
	suite.Within(t, "the refusal", time.Since(began), 30*time.Second)
}
