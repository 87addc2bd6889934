package client

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"sync"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// answer parses the results of one or more statements. Its buffers are used again for the next
// answer.
type answer struct {
	buf    []byte // received; the part from `from` on is not parsed yet
	from   int
	seq    byte // of the next packet
	took   int  // bytes of this answer
	cells  int  // values of this answer
	old    bool // results end as they did before MySQL 5.7.5: with EOF packets
	tables []resultTable
}

// resultTable is one result. Its memory is used again for the next result with the same number.
type resultTable struct {
	names []string
	rows  sqltext.Result
	heads map[headKey]head
}

// head contains the packets that define the columns of a result, and their names. They are most of
// an answer, and equal for all servers of a release, so they are parsed once.
type head struct {
	raw   []byte
	names []string
}

// headKey is the number of the first packet, which depends on the rows before it, and the number of
// columns.
type headKey struct {
	seq   byte
	count int
}

const (
	packetLimit = 1<<24 - 1 // a packet of this length is continued, which no answer needs
	answerLimit = 16 << 20  // bytes of an answer

	// Larger answers are not kept for the next one.
	keptBuffer = 64 << 10 // bytes
	keptRows   = 256      // of a result
	keptCells  = 16 << 10
	keptTables = 16
	keptHeads  = 8 // of results with the same number

	comQuit     = 0x01
	comQuery    = 0x03
	comPing     = 0x0e
	okHeader    = 0x00
	nullField   = 0xfb
	endHeader   = 0xfe
	errorHeader = 0xff
	moreResults = 0x0008 // a status flag
)

var (
	errManyRows = fmt.Errorf("%w: more than %d rows in a result or %d values in an answer", sqltext.ErrMalformed,
		rowLimit, cellLimit)
	errManyResults = fmt.Errorf("%w: more than %d results in an answer", sqltext.ErrMalformed, resultLimit)
)

var answers = sync.Pool{New: func() any { return &answer{buf: make([]byte, 0, 8<<10)} }}

// release returns the buffer for the next answer.
func (a *answer) release() {
	if a.small() {
		answers.Put(a)
	}
}

// small says whether the buffers have the size of a usual answer.
func (a *answer) small() bool {
	return cap(a.buf) <= keptBuffer && a.cells <= keptCells && len(a.tables) <= keptTables &&
		!slices.ContainsFunc(a.tables, func(t resultTable) bool { return len(t.rows) > keptRows })
}

func (a *answer) send(w io.Writer, command byte, text string) error {
	n := len(text) + 1
	a.buf = append(a.buf, byte(n), byte(n>>8), byte(n>>16), 0, command)
	a.buf = append(a.buf, text...)
	_, err := w.Write(a.buf)
	a.buf = a.buf[:0]
	return err
}

// result reads the answer to one statement: nil for a statement without a result. More says that
// another one follows.
func (a *answer) result(r io.Reader, n int) (res sqltext.Result, more bool, err error) {
	p, err := a.packet(r)
	if err != nil {
		return nil, false, err
	}
	if p[0] == okHeader {
		more, err = a.ending(p)
		return nil, more, err
	}
	count, _, ok := length(p)
	if !ok || count == 0 || count > columnsLimit {
		return nil, false, fmt.Errorf("%w: a result of %d columns", sqltext.ErrMalformed, count)
	}
	if n >= resultLimit {
		return nil, false, errManyResults
	}
	for len(a.tables) <= n {
		a.tables = append(a.tables, resultTable{rows: sqltext.Result{}})
	}
	t := &a.tables[n]
	if err := a.columns(r, t, int(count)); err != nil {
		return nil, false, err
	}
	for used := 0; ; used++ {
		p, err := a.packet(r)
		switch {
		case err != nil:
			return nil, false, err
		case p[0] == endHeader:
			more, err = a.ending(p)
			return t.rows[:used:used], more, err
		case used == rowLimit, a.cells+int(count) > cellLimit:
			return nil, false, errManyRows
		}
		a.cells += int(count)
		if err := t.fill(used, p); err != nil {
			return nil, false, err
		}
	}
}

// columns reads the names of the columns. It does not parse packets that are equal to those of a
// former result.
func (a *answer) columns(r io.Reader, t *resultTable, count int) error {
	at := headKey{a.seq, count}
	if known, ok := t.heads[at]; ok && bytes.HasPrefix(a.buf[a.from:], known.raw) {
		t.names = known.names
		a.from, a.seq, a.took = a.from+len(known.raw), a.seq+byte(count), a.took+len(known.raw)-4*count
	} else if err := a.newColumns(r, t, at); err != nil {
		return err
	}
	if !a.old {
		return nil
	}
	_, err := a.packet(r)
	return err
}

func (a *answer) newColumns(r io.Reader, t *resultTable, at headKey) error {
	h := head{names: make([]string, at.count)}
	for i := range h.names {
		p, err := a.packet(r)
		if err != nil {
			return err
		}
		h.raw = append(append(h.raw, byte(len(p)), byte(len(p)>>8), byte(len(p)>>16), a.seq-1), p...)
		for range 4 { // catalog, schema, table and its other name
			var ok bool
			if _, _, p, ok = field(p); !ok {
				return fmt.Errorf("%w: a column without a name", sqltext.ErrMalformed)
			}
		}
		name, _, _, ok := field(p)
		if !ok {
			return fmt.Errorf("%w: a column without a name", sqltext.ErrMalformed)
		}
		h.names[i] = string(name)
	}
	t.names = h.names
	if len(h.raw) > keptBuffer {
		return nil
	}
	if t.heads == nil || len(t.heads) == keptHeads {
		t.heads = map[headKey]head{}
	}
	t.heads[at] = h
	return nil
}

// fill parses row n. All its values are parts of one string: whoever keeps one should copy it.
func (t *resultTable) fill(n int, p []byte) error {
	if n == len(t.rows) {
		t.rows = append(t.rows, make(sqltext.Row, len(t.names)))
	}
	line := t.rows[n]
	clear(line)
	rest := string(p)
	for _, name := range t.names {
		value, null, after, ok := field(rest)
		if !ok {
			return fmt.Errorf("%w: a row that ends before %s", sqltext.ErrMalformed, name)
		}
		if !null {
			line[name] = value
		}
		rest = after
	}
	return nil
}

// ending reads the packet that ends a result, and says whether another result follows.
func (a *answer) ending(p []byte) (more bool, err error) {
	at := p[1:]
	if p[0] == endHeader && a.old {
		if len(at) >= 2 {
			at = at[2:] // warnings
		}
	} else {
		for range 2 { // affected rows, last id
			var ok bool
			if _, at, ok = length(at); !ok {
				break
			}
		}
	}
	if len(at) < 2 {
		return false, fmt.Errorf("%w: a result that ends without a status", sqltext.ErrMalformed)
	}
	return binary.LittleEndian.Uint16(at)&moreResults != 0, nil
}

// packet returns the next packet, which is valid until the one after it. It returns an error packet
// as an error.
func (a *answer) packet(r io.Reader) ([]byte, error) {
	for {
		have := a.buf[a.from:]
		if len(have) >= 4 {
			size := int(have[0]) | int(have[1])<<8 | int(have[2])<<16
			if size == 0 || size == packetLimit || have[3] != a.seq {
				return nil, fmt.Errorf("%w: a packet of %d bytes, number %d in place of %d", sqltext.ErrMalformed, size, have[3],
					a.seq)
			}
			if a.took+size > answerLimit {
				return nil, fmt.Errorf("%w: more than %d bytes in an answer", sqltext.ErrMalformed, answerLimit)
			}
			if len(have) >= 4+size {
				a.took += size
				a.from += 4 + size
				a.seq++
				return have[4 : 4+size], errorIn(have[4 : 4+size])
			}
		}
		a.buf, a.from = append(a.buf[:0], have...), 0
		if len(a.buf) == cap(a.buf) {
			a.buf = append(a.buf, 0)[:len(a.buf)]
		}
		n, err := r.Read(a.buf[len(a.buf):cap(a.buf)])
		if err != nil {
			return nil, err
		}
		a.buf = a.buf[:len(a.buf)+n]
	}
}

// errorIn returns the error in a packet, nil if it is another packet.
func errorIn(p []byte) error {
	if p[0] != errorHeader {
		return nil
	}
	if len(p) < 3 {
		return fmt.Errorf("%w: an error without a number", sqltext.ErrMalformed)
	}
	e := &mysqldriver.MySQLError{Number: binary.LittleEndian.Uint16(p[1:])}
	p = p[3:]
	if len(p) >= 6 && p[0] == '#' {
		copy(e.SQLState[:], p[1:6])
		p = p[6:]
	}
	e.Message = string(p)
	return e
}

// field reads a value at the beginning of p.
func field[T string | []byte](p T) (value T, null bool, rest T, ok bool) {
	if len(p) > 0 && p[0] == nullField {
		return value, true, p[1:], true
	}
	n, rest, ok := length(p)
	if !ok || n > uint64(len(rest)) {
		return value, false, rest, false
	}
	return rest[:n], false, rest[n:], true
}

// length reads a length-encoded integer, which has one to nine bytes, at the beginning of p.
func length[T string | []byte](p T) (n uint64, rest T, ok bool) {
	if len(p) == 0 {
		return 0, rest, false
	}
	size := 0
	switch p[0] {
	case 0xfc:
		size = 2
	case 0xfd:
		size = 3
	case 0xfe:
		size = 8
	case nullField, errorHeader:
		return 0, rest, false
	default:
		return uint64(p[0]), p[1:], true
	}
	if len(p) < 1+size {
		return 0, rest, false
	}
	for i := range size {
		n |= uint64(p[1+i]) << (8 * i)
	}
	return n, p[1+size:], true
}
