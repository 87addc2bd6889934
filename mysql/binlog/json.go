package binlog

import (
	"encoding/binary"
	"fmt"
	"math"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	jsonDepth = 100     // the limit of MySQL
	jsonParts = 1 << 20 // values of one document, each of which needs about 50 bytes of memory
)

var errJSON = fmt.Errorf("%w: cannot parse a JSON document in the binary log", sqltext.ErrMalformed)

// jsonCheck validates a document before it is decoded. Documents contain offsets: a value could
// contain itself, or a short document could refer to the same part many times.
type jsonCheck struct {
	left    int // bytes that belong to no value yet
	parts   int
	isTyped bool // see hasTypedValue
}

// hasTypedValue reports whether a valid document contains a value whose type its text does not
// show: a decimal, a time, a blob, or a floating-point number without a fraction.
func hasTypedValue(b []byte) bool {
	c := &jsonCheck{left: len(b)}
	return c.value(b[0], b[1:], 0) != nil || c.isTyped
}

func checkJSON(b []byte) error {
	c := &jsonCheck{left: len(b)}
	return c.value(b[0], b[1:], 0)
}

// spend counts the bytes of a value. In a valid document each byte belongs to one value.
func (c *jsonCheck) spend(bytes int, b []byte) error {
	c.left -= bytes
	if c.left < 0 || bytes > len(b) {
		return errJSON
	}
	return nil
}

func (c *jsonCheck) value(kind byte, b []byte, depth int) error {
	switch kind {
	case replication.JSONB_SMALL_OBJECT, replication.JSONB_SMALL_ARRAY, replication.JSONB_LARGE_OBJECT,
		replication.JSONB_LARGE_ARRAY:
		if depth == jsonDepth {
			return errJSON
		}
		return c.container(kind, b, depth+1)
	case replication.JSONB_LITERAL:
		return c.spend(1, b)
	case replication.JSONB_INT16, replication.JSONB_UINT16:
		return c.spend(2, b)
	case replication.JSONB_INT32, replication.JSONB_UINT32:
		return c.spend(4, b)
	case replication.JSONB_INT64, replication.JSONB_UINT64:
		return c.spend(8, b)
	case replication.JSONB_DOUBLE:
		err := c.spend(8, b)
		if err == nil {
			x := math.Float64frombits(binary.LittleEndian.Uint64(b))
			c.isTyped = c.isTyped || x == math.Trunc(x)
		}
		return err
	case replication.JSONB_STRING:
		_, err := c.text(b)
		return err
	case replication.JSONB_OPAQUE:
		c.isTyped = true
		return c.opaque(b)
	}
	return errJSON
}

// text reads a string after its length, which is in groups of seven bits.
func (c *jsonCheck) text(b []byte) ([]byte, error) {
	size := 0
	for i := 0; i < min(len(b), 5); i++ {
		size |= int(b[i]&0x7f) << (7 * i)
		if b[i]&0x80 == 0 {
			if err := c.spend(i+1+size, b); err != nil {
				return nil, err
			}
			return b[i+1 : i+1+size], nil
		}
	}
	return nil, errJSON
}

// opaque checks a value of another type.
func (c *jsonCheck) opaque(b []byte) error {
	if len(b) == 0 {
		return errJSON
	}
	kind := b[0]
	b, err := c.text(b[1:])
	if err == nil && kind == gomysql.MYSQL_TYPE_NEWDECIMAL {
		if len(b) < 2 {
			return errJSON
		}
		_, err = decimalSize(b[2:], int(b[0]), int(b[1]))
	}
	return err
}

// container checks an object or an array: the number of values, its size, for an object the keys,
// then the values.
func (c *jsonCheck) container(kind byte, b []byte, depth int) error {
	offset := 2
	number := func(b []byte) int { return int(binary.LittleEndian.Uint16(b)) }
	if kind == replication.JSONB_LARGE_OBJECT || kind == replication.JSONB_LARGE_ARRAY {
		offset = 4
		number = func(b []byte) int { return int(binary.LittleEndian.Uint32(b)) }
	}
	if len(b) < 2*offset {
		return errJSON
	}
	count, keyEntry := number(b), 0
	if kind == replication.JSONB_SMALL_OBJECT || kind == replication.JSONB_LARGE_OBJECT {
		keyEntry = offset + 2
	}
	if err := c.spend(2*offset+count*(keyEntry+1+offset), b); err != nil {
		return err
	}
	c.parts += count
	if c.parts > jsonParts {
		return fmt.Errorf("%w: a JSON document has more than %d values", ErrTooLarge, jsonParts)
	}
	keys, values := b[2*offset:], b[2*offset+count*keyEntry:]
	for i := range count {
		if keyEntry > 0 {
			key := keys[i*keyEntry:]
			at, size := number(key), int(binary.LittleEndian.Uint16(key[offset:]))
			if at > len(b) {
				return errJSON
			}
			if err := c.spend(size, b[at:]); err != nil {
				return err
			}
		}
		value := values[i*(1+offset):]
		if inline(value[0], offset) {
			continue
		}
		at := number(value[1:])
		if at > len(b) {
			return errJSON
		}
		if err := c.value(value[0], b[at:], depth); err != nil {
			return err
		}
	}
	return nil
}

// inline reports whether a value is stored instead of its offset.
func inline(kind byte, offset int) bool {
	switch kind {
	case replication.JSONB_LITERAL, replication.JSONB_INT16, replication.JSONB_UINT16:
		return true
	case replication.JSONB_INT32, replication.JSONB_UINT32:
		return offset == 4
	}
	return false
}
