package binlog

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// gtidList reads the transactions before a binary log of MariaDB: the number of entries, then for
// each a domain, a server and a sequence number.
func gtidList(b []byte) (gtid.Set, error) {
	const entry, flags = 16, 4
	if len(b) < 4 {
		return gtid.Set{}, fmt.Errorf("%w: a GTID list has an invalid size of %d bytes", sqltext.ErrMalformed, len(b))
	}
	count, b := int(binary.LittleEndian.Uint32(b)<<flags>>flags), b[4:]
	if count > len(b)/entry {
		return gtid.Set{}, fmt.Errorf("%w: a GTID list should have %d entries but has %d", sqltext.ErrMalformed, count,
			len(b)/entry)
	}
	var text strings.Builder
	for ; count > 0; count, b = count-1, b[entry:] {
		fmt.Fprintf(&text, "%d-%d-%d,", binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[4:]),
			binary.LittleEndian.Uint64(b[8:]))
	}
	set, err := gtid.ParseMariaDB(text.String())
	if err != nil {
		return set, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	return set, nil
}

// previousGTIDs reads the transactions before a binary log of MySQL: the number of origins, then
// for each a UUID, from 8.3 on a tag, and intervals. The parser of go-mysql reads at most 65,535
// intervals, and no origin that has only tags.
func previousGTIDs(b []byte) (gtid.Set, error) {
	const number, uuid, interval = 8, 16, 16
	tooShort := fmt.Errorf("%w: the GTID list at the start of a binary log is truncated", sqltext.ErrMalformed)
	if len(b) < number {
		return gtid.Set{}, tooShort
	}
	count, tagged := binary.LittleEndian.Uint64(b), b[number-1] == 1
	if tagged {
		count = count << 8 >> 16 // the other two bytes define the format
	}
	var text strings.Builder
	for b = b[number:]; count > 0; count-- {
		if len(b) < uuid+1 {
			return gtid.Set{}, tooShort
		}
		origin := dashed(b[:uuid])
		b = b[uuid:]
		if tagged {
			size := int(b[0]) / 2
			if len(b) < 1+size {
				return gtid.Set{}, tooShort
			}
			if size > 0 {
				origin += ":" + string(b[1:1+size])
			}
			b = b[1+size:]
		}
		if len(b) < number || binary.LittleEndian.Uint64(b) > uint64(len(b)/interval) {
			return gtid.Set{}, tooShort
		}
		intervals, rest := int(binary.LittleEndian.Uint64(b)), b[number:]
		if len(rest) < intervals*interval {
			return gtid.Set{}, tooShort
		}
		if intervals > 0 {
			text.WriteString("," + origin)
		}
		for ; intervals > 0; intervals, rest = intervals-1, rest[interval:] {
			fmt.Fprintf(&text, ":%d-%d", binary.LittleEndian.Uint64(rest), binary.LittleEndian.Uint64(rest[number:])-1)
		}
		b = rest
	}
	set, err := gtid.ParseMySQL(text.String())
	if err != nil {
		return set, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	return set, nil
}

// dashed writes the 16 bytes of a UUID. Other bytes give a text that is not a valid UUID.
func dashed(b []byte) string {
	if len(b) != 16 {
		return fmt.Sprintf("%x is not a UUID", b)
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
