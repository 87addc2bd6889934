package binlog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"io"
	"runtime"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// largeStatement is the size of events in bytes from which their statement is large.
const largeStatement = 1 << 20

// FormatStatement returns the statement that a session needs before those of [Revert.Send].
func (r *Revert) FormatStatement() string {
	text, _ := withBase64("BINLOG ", bytes.NewReader(r.format), int64(len(r.format))) // memory has no errors
	return text
}

// Send passes on each statement of the revert, with the part of all that is done after it. Each
// needs a request of its own, because MariaDB does not announce the results that follow BINLOG.
func (r *Revert) Send(send func(statement string, done float64) error) error {
	content, err := r.inverter.spool.content()
	if err != nil {
		return err
	}
	for end := content.Size(); end > 0; {
		events, size, start, err := previousGroups(content, end)
		if err != nil {
			return err
		}
		done := 1 - float64(start)/float64(content.Size())
		if err := r.sendEvents(events, size, func(statement string) error { return send(statement, done) }); err != nil {
			return err
		}
		end = start
	}
	return nil
}

// previousGroups returns the events for one statement: the groups before an offset, the last one
// first. start is where the earliest of them begins.
func previousGroups(content io.ReaderAt, end int64) (events io.Reader, size, start int64, err error) {
	var groups []io.Reader
	for start = end; start > 0 && size < statementSize; {
		var length [lengthSize]byte
		if _, err := content.ReadAt(length[:], start-lengthSize); err != nil {
			return nil, 0, 0, err
		}
		n := int64(binary.LittleEndian.Uint32(length[:]))
		start, size = start-lengthSize-n, size+n
		groups = append(groups, io.NewSectionReader(content, start, n))
	}
	return io.MultiReader(groups...), size, start, nil
}

// packets returns the number of packets that the events of one statement may fill.
func packets(flavor gtid.Flavor) int {
	if flavor == gtid.MariaDB {
		return 2
	}
	return 1
}

func (r *Revert) sendEvents(events io.Reader, size int64, send func(string) error) error {
	part := func(prefix string, size int64) error {
		if size > largeStatement {
			runtime.GC() // or the copies of the previous statement would double the memory
		}
		text, err := withBase64(prefix, events, size)
		if err != nil {
			return err
		}
		return send(text)
	}
	if size <= largeStatement || r.packets == 1 {
		return part("BINLOG ", size)
	}
	half := size / 6 * 3 // base64 of a multiple of three bytes has no padding
	if err := part("SET @remora_first=", half); err != nil {
		return err
	}
	if err := part("SET @remora_second=", size-half); err != nil {
		return err
	}
	return send("BINLOG @remora_first, @remora_second")
}

// withBase64 returns a prefix, followed by some bytes as a quoted string.
func withBase64(prefix string, from io.Reader, size int64) (string, error) {
	var text strings.Builder
	text.Grow(len(prefix) + base64.StdEncoding.EncodedLen(int(size)) + len("''"))
	text.WriteString(prefix + "'")
	encoder := base64.NewEncoder(base64.StdEncoding, &text)
	if _, err := io.CopyN(encoder, from, size); err != nil {
		return "", err
	}
	_ = encoder.Close() // a Builder has no errors
	text.WriteString("'")
	return text.String(), nil
}
