package binlog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// stream reads binary logs from the beginning of one file to the current end. It does not register
// as a replica.
type stream struct {
	conn   *client.Conn
	parser *replication.BinlogParser
	stop   func() bool // detaches the context

	checksums bool          // each event ends with one
	payload   io.ReadCloser // the compressed transaction that is read; nil if there is none
	maps      int           // bytes of the table definitions that the parser keeps for this statement

	// copies returns where an event is copied to while it arrives, or nil. It may be nil itself.
	copies func(replication.EventType) io.Writer
	// format is the last format description, and first the last event that has begun a transaction.
	// Both are unchanged.
	format, first []byte
}

const (
	dumpNonBlock  = 1 // the stream ends at the end of the logs
	dumpAnnotated = 2 // MariaDB: also send the statements that changed the rows
)

// errLogsEnd is returned at the end of the binary logs.
var errLogsEnd = errors.New("reached the end of the binary logs")

// open connects and requests a file. The end of ctx ends the stream.
func (l *Logs) open(ctx context.Context, file string) (*stream, error) {
	s, err := login.Try(ctx, l.Login, l.logIn, (*stream).close)
	if err != nil {
		return nil, err
	}
	socket := s.conn.Conn.Conn
	s.stop = context.AfterFunc(ctx, func() { _ = socket.Close() })
	s.parser.SetTimestampStringLocation(time.UTC)
	if err := s.request(l.Flavor, file); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (l *Logs) logIn(ctx context.Context, options login.Options) (_ *stream, guard *login.Conn, _ error) {
	stop := func() bool { return true }
	open := func(ctx context.Context, _, address string) (net.Conn, error) {
		socket, err := dial.TCP(ctx, &net.Dialer{KeepAlive: 5 * time.Second}, address)
		if err != nil {
			return nil, err
		}
		guard = login.New(socket, options)
		stop = context.AfterFunc(ctx, func() { _ = socket.Close() })
		return guard, nil
	}
	conn, err := l.connect(ctx, open)
	stop()
	if err != nil {
		if guard != nil {
			_ = guard.Close()
			err = cmp.Or(guard.Err(), err)
		}
		return nil, guard, err
	}
	return &stream{conn: conn, parser: replication.NewBinlogParser(), stop: stop}, guard, nil
}

func (l *Logs) connect(ctx context.Context, dial client.Dialer) (conn *client.Conn, err error) {
	defer recoverMalformed(&err)
	return client.ConnectWithDialer(ctx, "tcp", l.Login.Server, l.User, l.Login.Password, "", dial,
		func(c *client.Conn) error {
			c.UnsetCapability(gomysql.CLIENT_QUERY_ATTRIBUTES) // each statement would have to contain them
			return nil
		})
}

// recoverMalformed converts a panic of the library on malformed packets into an error. Its text may
// contain data.
func recoverMalformed(err *error) {
	if recover() != nil {
		*err = fmt.Errorf("%w: cannot parse a packet", sqltext.ErrMalformed)
	}
}

// request sends COM_BINLOG_DUMP. No server has the ID 0; the ID of a replica would end the stream
// of that replica.
func (s *stream) request(flavor gtid.Flavor, file string) (err error) {
	defer recoverMalformed(&err)
	flags := uint16(dumpNonBlock)
	setup := []string{"SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE'"}
	if flavor == gtid.MariaDB {
		flags |= dumpAnnotated
		setup = append(setup, "SET @mariadb_slave_capability=4") // the client supports GTID events
	}
	for _, statement := range setup {
		if err := s.send(gomysql.COM_QUERY, []byte(statement)); err != nil {
			return err
		}
		if _, err := s.packet(nil); err != nil {
			return err
		}
	}
	const first = 4 // the position of the first event in a file
	data := binary.LittleEndian.AppendUint32(nil, first)
	data = binary.LittleEndian.AppendUint16(data, flags)
	data = binary.LittleEndian.AppendUint32(data, 0)
	return s.send(gomysql.COM_BINLOG_DUMP, append(data, file...))
}

func (s *stream) send(command byte, data []byte) error {
	s.conn.ResetSequence()
	const header = 4 // bytes
	return s.conn.WritePacket(append([]byte{header: command}, data...))
}

func (s *stream) close() {
	s.stop()
	s.endPayload()
	_ = s.conn.Close()
}

// undecodedError is the error for an event that has arrived whole, but cannot be decoded. The
// stream continues with the next one.
type undecodedError struct{ error }

func (e undecodedError) Unwrap() error { return e.error }

// next returns the next event of the needed types, errLogsEnd at the end.
func (s *stream) next(needs func(replication.EventType) bool) (event *replication.BinlogEvent, err error) {
	defer recoverMalformed(&err)
	for event == nil && err == nil {
		var data []byte
		if data, err = s.read(needs); data != nil {
			event, err = s.keepAndDecode(data)
		}
	}
	return event, err
}

// keepAndDecode fails for good if the reader could miss the start of a transaction.
func (s *stream) keepAndDecode(data []byte) (*replication.BinlogEvent, error) {
	switch kind := replication.EventType(data[eventKind]); {
	case kind == replication.FORMAT_DESCRIPTION_EVENT:
		s.format = slices.Clone(data)
		return s.decode(data)
	case beginsTransaction(kind):
		s.first = slices.Clone(data)
		return s.decode(data)
	}
	event, err := s.decode(data)
	if err != nil {
		return nil, undecodedError{err}
	}
	return event, nil
}

// read returns the bytes of the next event, nil if it is not needed.
func (s *stream) read(needs func(replication.EventType) bool) ([]byte, error) {
	if s.payload == nil {
		return s.receive(needs)
	}
	data, err := readEvent(s.payload, needs)
	if err == nil {
		return data, nil
	}
	s.endPayload()
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return nil, undecodedError{err}
}

// receive reads one packet and returns the event in it, nil if it is not needed.
func (s *stream) receive(needs func(replication.EventType) bool) ([]byte, error) {
	p, err := s.packet(needs)
	switch {
	case err != nil:
		return nil, err
	case p.status[0] == gomysql.EOF_HEADER:
		return nil, errLogsEnd
	case p.status[0] != gomysql.OK_HEADER:
		return nil, fmt.Errorf("%w: received a packet that is not a binary log event", sqltext.ErrMalformed)
	case s.checksums && p.isDamaged():
		return nil, fmt.Errorf("%w: a binary log event does not match its checksum", sqltext.ErrMalformed)
	}
	return p.event()
}

// packet reads one packet. It returns an error packet as an error.
func (s *stream) packet(needs func(replication.EventType) bool) (*eventPacket, error) {
	p := newEventPacket(needs)
	p.copies = s.copies
	switch err := s.conn.ReadPacketTo(p); {
	case p.err != nil:
		_ = s.conn.Close() // the rest of the packet must not be read as the next one
		return nil, p.err
	case err != nil:
		return nil, err
	case len(p.status) == 0:
		return nil, fmt.Errorf("%w: an empty packet", sqltext.ErrMalformed)
	case p.status[0] == gomysql.ERR_HEADER:
		err = s.conn.HandleErrorPacket(append(p.status, p.data...))
		if refused, ok := errors.AsType[*gomysql.MyError](err); ok {
			refused.Message = sqltext.ErrorMessage(int(refused.Code), refused.Message)
		}
		return nil, err
	}
	return p, nil
}

// start reads the transactions before the file, which are in one of its first events.
func (s *stream) start() (gtid.Set, error) {
	lists := func(t replication.EventType) bool {
		return t == replication.MARIADB_GTID_LIST_EVENT || t == replication.PREVIOUS_GTIDS_EVENT
	}
	for {
		event, err := s.next(lists)
		if err != nil {
			return gtid.Set{}, err
		}
		switch event.Header.EventType {
		case replication.PREVIOUS_GTIDS_EVENT:
			return previousGTIDs(event.RawData)
		case replication.MARIADB_GTID_LIST_EVENT:
			return gtidList(event.RawData)
		}
	}
}

func beginsTransaction(kind replication.EventType) bool {
	return kind == replication.GTID_EVENT || kind == replication.ANONYMOUS_GTID_EVENT ||
		kind == replication.GTID_TAGGED_LOG_EVENT || kind == replication.MARIADB_GTID_EVENT
}

// transactionID returns the GTID of the transaction that an event begins; ok is false for other
// events.
func transactionID(event *replication.BinlogEvent) (id gtid.Set, ok bool, err error) {
	var text string
	switch e := event.Event.(type) {
	case *replication.MariadbGTIDEvent:
		text = fmt.Sprintf("%d-%d-(%d)", e.GTID.DomainID, e.GTID.ServerID, e.GTID.SequenceNumber)
	case *replication.GTIDEvent:
		if event.Header.EventType == replication.ANONYMOUS_GTID_EVENT {
			return gtid.Set{}, true, nil
		}
		text = mysqlGTID(e.SID, e.Tag.String(), e.GNO)
	case *replication.GtidTaggedLogEvent:
		text = mysqlGTID(e.SID, e.Tag.String(), e.GNO)
	default:
		return gtid.Set{}, false, nil
	}
	id, err = gtid.Parse(text)
	return id, true, err
}

func mysqlGTID(sid []byte, tag string, number int64) string {
	text := dashed(sid)
	if tag != "" {
		text += ":" + tag
	}
	return fmt.Sprintf("%s:%d", text, number)
}
