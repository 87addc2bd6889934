package binlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/mysql/sqltext"
)

const checksumSize = 4

// decode parses an event. It returns nil for an event that only contains other events.
//
// For some events the library allocates memory for any count or size in them. This package decodes
// those itself: RawData is then the body of the event, for rows without the header, which the
// library parses.
func (s *stream) decode(data []byte) (_ *replication.BinlogEvent, err error) {
	defer recoverMalformed(&err)
	kind := replication.EventType(data[eventKind])
	if s.checksums && s.payload == nil && kind != replication.FORMAT_DESCRIPTION_EVENT {
		if len(data) < replication.EventHeaderSize+checksumSize {
			return nil, fmt.Errorf("%w: a binary log event has no checksum", sqltext.ErrMalformed)
		}
		data = data[:len(data)-checksumSize]
		binary.LittleEndian.PutUint32(data[eventSize:], uint32(len(data)))
	}
	body := data[replication.EventHeaderSize:]
	plain, compressed := plainKinds[kind]
	switch kind {
	case replication.TRANSACTION_PAYLOAD_EVENT:
		if s.payload != nil {
			return nil, fmt.Errorf("%w: a compressed transaction contains another compressed transaction", sqltext.ErrMalformed)
		}
		s.payload, err = openPayload(body)
		return nil, err
	case replication.PREVIOUS_GTIDS_EVENT, replication.MARIADB_GTID_LIST_EVENT, replication.PARTIAL_UPDATE_ROWS_EVENT:
		event := &replication.BinlogEvent{Header: &replication.EventHeader{}, Event: &replication.GenericEvent{},
			RawData: body}
		return event, event.Header.Decode(data)
	case replication.FORMAT_DESCRIPTION_EVENT:
		s.parser.SetTableMapOptionalMetaDecodeFunc(func([]byte) error { return nil }) // not needed
		s.parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, body []byte) error {
			_, err := e.DecodeHeader(body)
			return err
		})
	case replication.TABLE_MAP_EVENT:
		s.maps += len(data)
		if s.maps > eventLimit {
			return nil, fmt.Errorf("%w: the table map events of one statement exceed %d MiB", ErrTooLarge, eventLimit>>20)
		}
	}
	if compressed {
		data[eventKind] = byte(plain)
	}
	event, err := s.parser.Parse(data)
	if bad, ok := errors.AsType[*replication.EventError](err); ok { // its text contains the whole event
		return nil, fmt.Errorf("%w: cannot parse the %s that ends at position %d", sqltext.ErrMalformed, bad.Header.EventType,
			bad.Header.LogPos)
	}
	if err != nil { // the library may quote the event here too
		return nil, fmt.Errorf("%w: cannot parse a binary log event", sqltext.ErrMalformed)
	}
	return event, s.complete(event, body, compressed)
}

// complete decodes the parts that the parser did not.
func (s *stream) complete(event *replication.BinlogEvent, body []byte, compressed bool) (err error) {
	switch e := event.Event.(type) {
	case *replication.FormatDescriptionEvent:
		s.checksums = e.ChecksumAlgorithm == replication.BINLOG_CHECKSUM_ALG_CRC32
		// the parser uses this value; it gets events without checksums
		e.ChecksumAlgorithm = replication.BINLOG_CHECKSUM_ALG_OFF
	case *replication.QueryEvent:
		if compressed {
			e.Query, err = inflate(e.Query)
		}
	case *replication.RowsEvent:
		if e.Flags&replication.RowsEventStmtEndFlag != 0 {
			s.maps = 0
		}
		var at int
		if at, err = e.DecodeHeader(body); err != nil {
			return fmt.Errorf("%w: cannot parse a rows event", sqltext.ErrMalformed)
		}
		if err = checkTable(e); err != nil {
			return err
		}
		event.RawData = body[at:]
		if compressed {
			event.RawData, err = inflate(event.RawData)
		}
	}
	return err
}

func (s *stream) endPayload() {
	if s.payload != nil {
		_ = s.payload.Close()
		s.payload = nil
	}
}
