package consensus

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const (
	// maxMessage is the size of the largest message: the maximum number of entries that Raft sends at
	// once, each of maxCommand.
	maxMessage = 80 << 20
	// maxItems is how many values a message may contain. The largest real one has about 900. Without a
	// limit, a message of many tiny values takes a hundred times its size in memory.
	maxItems = 4096
)

var errTooLarge = errors.New("message is too large")

// frame reads one MessagePack value and nothing after it. It allocates at most about twice the
// received size, whatever length the message claims.
type frame struct {
	bytes.Buffer
	items int
}

// read replaces the content by the next value from r, including its children.
func (f *frame) read(r *bufio.Reader) error {
	f.Reset()
	f.items = 0
	for left := uint64(1); left > 0; left-- {
		children, err := f.item(r)
		if err != nil {
			return fmt.Errorf("read a message: %w", err)
		}
		if f.items++; children > maxItems || f.items > maxItems {
			return fmt.Errorf("read a message: more than %d values: %w", maxItems, errTooLarge)
		}
		left += children
	}
	return nil
}

// item copies one value without its children, and returns the number of children.
func (f *frame) item(r *bufio.Reader) (children uint64, err error) {
	b, err := r.ReadByte()
	if err != nil {
		return 0, noEOF(err)
	}
	_ = f.WriteByte(b)
	switch {
	case b <= 0x7f, b >= 0xe0, b == 0xc0, b == 0xc2, b == 0xc3: // small numbers, nil, booleans
		return 0, nil
	case b <= 0x8f: // small map
		return 2 * uint64(b&0x0f), nil
	case b <= 0x9f: // small array
		return uint64(b & 0x0f), nil
	case b <= 0xbf: // short string
		return 0, f.copy(r, uint64(b&0x1f))
	}
	l, known := layouts[b]
	if !known {
		return 0, fmt.Errorf("type 0x%x is not MessagePack", b)
	}
	length, err := f.length(r, l.length)
	switch {
	case err != nil:
		return 0, err
	case l.perItem > 0:
		return l.perItem * length, nil
	default:
		return 0, f.copy(r, length+l.fixed)
	}
}

// layout describes what follows a type byte. First there is a length of `length` bytes. Then there
// are either perItem values for each unit of the length, or as many bytes as the length says, plus
// the fixed bytes.
type layout struct {
	length         int
	perItem, fixed uint64
}

var layouts = map[byte]layout{
	0xc4: {length: 1}, 0xc5: {length: 2}, 0xc6: {length: 4}, // binary
	0xc7: {length: 1, fixed: 1}, 0xc8: {length: 2, fixed: 1}, 0xc9: {length: 4, fixed: 1}, // extension
	0xca: {fixed: 4}, 0xcb: {fixed: 8}, // float
	0xcc: {fixed: 1}, 0xcd: {fixed: 2}, 0xce: {fixed: 4}, 0xcf: {fixed: 8}, // unsigned
	0xd0: {fixed: 1}, 0xd1: {fixed: 2}, 0xd2: {fixed: 4}, 0xd3: {fixed: 8}, // signed
	0xd4: {fixed: 2}, 0xd5: {fixed: 3}, 0xd6: {fixed: 5}, 0xd7: {fixed: 9}, 0xd8: {fixed: 17}, // fixed extension
	0xd9: {length: 1}, 0xda: {length: 2}, 0xdb: {length: 4}, // string
	0xdc: {length: 2, perItem: 1}, 0xdd: {length: 4, perItem: 1}, // array
	0xde: {length: 2, perItem: 2}, 0xdf: {length: 4, perItem: 2}, // map
}

func (f *frame) length(r *bufio.Reader, size int) (uint64, error) {
	var b [8]byte
	if _, err := io.ReadFull(r, b[8-size:]); err != nil {
		return 0, noEOF(err)
	}
	_, _ = f.Write(b[8-size:])
	return binary.BigEndian.Uint64(b[:]), nil
}

func (f *frame) copy(r *bufio.Reader, n uint64) error {
	if n > maxMessage || uint64(f.Len())+n > maxMessage {
		return errTooLarge
	}
	_, err := io.CopyN(&f.Buffer, r, int64(n))
	return noEOF(err)
}

// noEOF returns another error than io.EOF if a message is incomplete. io.EOF means that the
// connection ended between two messages.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
