package binlog

import (
	"encoding/binary"
	"fmt"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// The library does not validate rows. So the size of each row is checked before it is decoded: if
// it matches the types of the columns, the library does not read beyond the row or allocate too
// much memory.

const (
	// columnLimit is the largest number of columns of a table on any server.
	columnLimit = 4096
	// fractionDigits is the largest number of digits of fractional seconds.
	fractionDigits = 6
)

var (
	errValue = fmt.Errorf("%w: cannot parse a row value in the binary log", sqltext.ErrMalformed)
	errShort = fmt.Errorf("%w: a row in the binary log is truncated", sqltext.ErrMalformed)
)

// checkTable compares the columns of a rows event with those of its table.
func checkTable(e *replication.RowsEvent) error {
	t := e.Table
	if e.ColumnCount == 0 || e.ColumnCount > columnLimit || e.ColumnCount != t.ColumnCount ||
		len(t.ColumnType) != len(t.ColumnMeta) {
		return fmt.Errorf("%w: a rows event has %d columns, but its table has %d", sqltext.ErrMalformed, e.ColumnCount,
			t.ColumnCount)
	}
	return nil
}

// variableKinds are the types whose values contain their size.
var variableKinds = map[byte]bool{
	gomysql.MYSQL_TYPE_NEWDECIMAL: true, gomysql.MYSQL_TYPE_BIT: true, gomysql.MYSQL_TYPE_STRING: true,
	gomysql.MYSQL_TYPE_VARCHAR:    true,
	gomysql.MYSQL_TYPE_VAR_STRING: true, gomysql.MYSQL_TYPE_BLOB: true, gomysql.MYSQL_TYPE_GEOMETRY: true,
	gomysql.MYSQL_TYPE_VECTOR: true,
	gomysql.MYSQL_TYPE_JSON:   true,
}

// compressedKinds are the types of COMPRESSED columns in MariaDB.
var compressedKinds = map[byte]bool{140: true, 141: true}

// unreadable describes a column with an unknown type, because of which no row of the table can be
// read; nil if there is none.
func unreadable(t *replication.TableMapEvent) *reason.Reason {
	for i, kind := range t.ColumnType {
		switch {
		case compressedKinds[kind]:
			return reason.Newf("column %d is COMPRESSED", i+1)
		case fixedSizes[kind] == 0 && secondSizes[kind] == 0 && !variableKinds[kind]:
			return reason.Newf("column %d has unsupported type %d", i+1, kind)
		}
	}
	return nil
}

// rawImage is a row as the binary log contains it.
type rawImage struct {
	bytes []byte
	// values has the bytes of each column; nil if it is NULL or absent.
	values [][]byte
}

// read takes the image at the start of b, and returns the rest. present is a bitmap of its columns.
func (image *rawImage) read(t *replication.TableMapEvent, present, b []byte) (rest []byte, err error) {
	count := 0
	for i := range t.ColumnType {
		count += bitOf(present, i)
	}
	at := (count + 7) / 8
	if count == 0 {
		return nil, fmt.Errorf("%w: rows without columns", sqltext.ErrMalformed)
	}
	if at > len(b) {
		return nil, errShort
	}
	image.values = slices.Grow(image.values[:0], len(t.ColumnType))[:len(t.ColumnType)]
	clear(image.values)
	nulls, n := b[:at], 0
	for i, kind := range t.ColumnType {
		if bitOf(present, i) == 0 {
			continue
		}
		n++
		if bitOf(nulls, n-1) == 1 {
			continue
		}
		size, err := valueSize(b[at:], kind, t.ColumnMeta[i])
		if err != nil {
			return nil, err
		}
		image.values[i] = b[at : at+size]
		at += size
	}
	image.bytes = b[:at]
	return b[at:], nil
}

func bitOf(bitmap []byte, i int) int { return int(bitmap[i/8] >> (i % 8) & 1) }

// fixedSizes are the sizes of types with a fixed size, in bytes.
var fixedSizes = [256]int{
	gomysql.MYSQL_TYPE_TINY: 1, gomysql.MYSQL_TYPE_YEAR: 1, gomysql.MYSQL_TYPE_SHORT: 2, gomysql.MYSQL_TYPE_INT24: 3,
	gomysql.MYSQL_TYPE_DATE: 3, gomysql.MYSQL_TYPE_TIME: 3, gomysql.MYSQL_TYPE_LONG: 4, gomysql.MYSQL_TYPE_FLOAT: 4,
	gomysql.MYSQL_TYPE_TIMESTAMP: 4, gomysql.MYSQL_TYPE_LONGLONG: 8, gomysql.MYSQL_TYPE_DOUBLE: 8,
	gomysql.MYSQL_TYPE_DATETIME: 8,
}

// secondSizes are the sizes of types with fractional seconds, without the fraction.
var secondSizes = [256]int{gomysql.MYSQL_TYPE_TIME2: 3, gomysql.MYSQL_TYPE_TIMESTAMP2: 4,
	gomysql.MYSQL_TYPE_DATETIME2: 5}

// valueSize returns the size of a value in bytes, from the type of the column and its metadata. The
// value may end after b.
func valueSize(b []byte, kind byte, meta uint16) (int, error) {
	size := fixedSizes[kind]
	if size <= 0 && secondSizes[kind] > 0 && meta <= fractionDigits {
		size = secondSizes[kind] + int(meta+1)/2
	}
	if size <= 0 {
		return variableSize(b, kind, meta)
	}
	if size > len(b) {
		return 0, errShort
	}
	return size, nil
}

func variableSize(b []byte, kind byte, meta uint16) (int, error) {
	switch kind {
	case gomysql.MYSQL_TYPE_NEWDECIMAL:
		return decimalSize(b, int(meta>>8), int(meta&0xff))
	case gomysql.MYSQL_TYPE_BIT:
		return upTo(8, (int(meta>>8)*8+int(meta&0xff)+7)/8, b)
	case gomysql.MYSQL_TYPE_STRING:
		return stringSize(b, meta)
	case gomysql.MYSQL_TYPE_VARCHAR, gomysql.MYSQL_TYPE_VAR_STRING:
		return prefixed(b, prefixOf(int(meta)))
	case gomysql.MYSQL_TYPE_BLOB, gomysql.MYSQL_TYPE_GEOMETRY, gomysql.MYSQL_TYPE_VECTOR, gomysql.MYSQL_TYPE_JSON:
		return prefixed(b, int(meta))
	}
	return 0, fmt.Errorf("%w: unknown column type %d", sqltext.ErrMalformed, kind)
}

// upTo checks a size against the limit of a type.
func upTo(most, size int, b []byte) (int, error) {
	switch {
	case size == 0 || size > most:
		return 0, errValue
	case size > len(b):
		return 0, errShort
	}
	return size, nil
}

// stringSize is for CHAR, BINARY, ENUM and SET. The metadata contain the real type and the length,
// whose highest bits are part of the type.
func stringSize(b []byte, meta uint16) (int, error) {
	kind, most := byte(meta>>8), int(meta&0xff)
	if kind != 0 && kind&0x30 != 0x30 {
		most |= int(kind&0x30^0x30) << 4
		kind |= 0x30
	}
	switch kind {
	case 0, gomysql.MYSQL_TYPE_STRING:
		return prefixed(b, prefixOf(most))
	case gomysql.MYSQL_TYPE_ENUM:
		return upTo(2, int(meta&0xff), b)
	case gomysql.MYSQL_TYPE_SET:
		return upTo(8, int(meta&0xff), b)
	}
	return 0, errValue
}

// prefixOf returns the size of the length of a string, which depends on the longest string in the
// column.
func prefixOf(most int) int {
	if most < 256 {
		return 1
	}
	return 2
}

// prefixed returns the size of a value that starts with its length.
func prefixed(b []byte, digits int) (int, error) {
	if digits == 0 || digits > 4 {
		return 0, errValue
	}
	if digits > len(b) {
		return 0, errShort
	}
	size := digits
	for i, digit := range b[:digits] {
		size += int(digit) << (8 * i)
	}
	if size > len(b) {
		return 0, errShort
	}
	return size, nil
}

// decimalSize is for DECIMAL: groups of nine digits have four bytes, the remaining digits on either
// side have fewer.
func decimalSize(b []byte, digits, behind int) (int, error) {
	const group, groupSize, most, highest = 9, 4, 65, 999_999_999
	rest := [group]int{0, 1, 1, 2, 2, 3, 3, 4, 4}
	if digits == 0 || digits > most || behind > digits {
		return 0, errValue
	}
	before := digits - behind
	first := rest[before%group]
	whole := before/group + behind/group
	size := first + whole*groupSize + rest[behind%group]
	if size > len(b) {
		return 0, errShort
	}
	mask := uint32(0)
	if b[0]&0x80 == 0 { // negative: all bits are inverted
		mask = 1<<32 - 1
	}
	for i := range whole {
		n := binary.BigEndian.Uint32(b[first+i*groupSize:]) ^ mask
		if first == 0 && i == 0 {
			n ^= 1 << 31 // the sign
		}
		if n > highest {
			return 0, errValue
		}
	}
	return size, nil
}
