package binlog

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"io"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"

	"github.com/remora-ha/remora/mysql/sqltext"
)

const (
	// payloadLimit limits the size of a decompressed transaction in bytes. It is read as a stream,
	// so this limits the time, not the memory.
	payloadLimit = 256 << 20
	// windowLimit limits the window of compressed data in bytes, which is memory: MySQL's default
	// needs 2 MiB, its levels up to 19 need 8 MiB.
	windowLimit = 32 << 20
)

// The fields before a compressed transaction of MySQL, each with its length, and the types of
// compression.
const (
	payloadBegins      = 0
	payloadCompression = 2
	compressedZstd     = 0
	compressedNot      = 255
)

// openPayload returns the events in a compressed transaction as a stream.
func openPayload(body []byte) (io.ReadCloser, error) {
	compression := uint64(compressedZstd)
	for {
		field, rest, ok := lengthEncoded(body)
		if ok && field == payloadBegins {
			body = rest
			break
		}
		size, rest, ok2 := lengthEncoded(rest)
		if !ok || !ok2 || size > uint64(len(rest)) {
			return nil, fmt.Errorf("%w: a compressed transaction has an invalid header", sqltext.ErrMalformed)
		}
		if field == payloadCompression {
			if compression, _, ok = lengthEncoded(rest[:size]); !ok {
				return nil, fmt.Errorf("%w: the compression type of a binary log event cannot be read", sqltext.ErrMalformed)
			}
		}
		body = rest[size:]
	}
	switch compression {
	case compressedNot:
		return io.NopCloser(bytes.NewReader(body)), nil
	case compressedZstd:
		r, err := zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(windowLimit), zstd.WithDecodeBuffersBelow(0))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
		}
		return &payload{ReadCloser: r.IOReadCloser(), left: payloadLimit}, nil
	}
	return nil, fmt.Errorf("%w: a transaction uses unknown compression type %d", sqltext.ErrMalformed, compression)
}

// lengthEncoded reads a length-encoded integer at the beginning of b.
func lengthEncoded(b []byte) (n uint64, rest []byte, ok bool) {
	n, isNull, size := gomysql.LengthEncodedInt(b)
	return n, b[size:], !isNull
}

// payload is a stream that fails at a limit.
type payload struct {
	io.ReadCloser
	left int
}

func (p *payload) Read(b []byte) (int, error) {
	if p.left <= 0 {
		return 0, fmt.Errorf("%w: a compressed transaction exceeds %d MiB", ErrTooLarge, payloadLimit>>20)
	}
	n, err := p.ReadCloser.Read(b[:min(len(b), p.left)])
	p.left -= n
	return n, err
}

// plainKinds maps the types of compressed events of MariaDB (log_bin_compress) to those without
// compression.
var plainKinds = map[replication.EventType]replication.EventType{
	replication.MARIADB_QUERY_COMPRESSED_EVENT:          replication.QUERY_EVENT,
	replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1:  replication.WRITE_ROWS_EVENTv1,
	replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1: replication.UPDATE_ROWS_EVENTv1,
	replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1: replication.DELETE_ROWS_EVENTv1,
}

// inflate decompresses data of MariaDB: a byte with the length of the size, the size, and zlib
// data.
func inflate(b []byte) ([]byte, error) {
	if len(b) == 0 || len(b) < 1+int(b[0]&7) {
		return nil, fmt.Errorf("%w: a compressed event has no size field", sqltext.ErrMalformed)
	}
	size, digits := uint64(0), int(b[0]&7)
	for _, digit := range b[1 : 1+digits] {
		size = size<<8 | uint64(digit)
	}
	if size > eventLimit {
		return nil, fmt.Errorf("%w: a compressed event is %d MiB, but the limit is %d MiB", ErrTooLarge, size>>20,
			eventLimit>>20)
	}
	r, err := zlib.NewReader(bytes.NewReader(b[1+digits:]))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	plain, err := io.ReadAll(io.LimitReader(r, int64(size)+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sqltext.ErrMalformed, err)
	}
	if uint64(len(plain)) != size {
		return nil, fmt.Errorf("%w: the size of a compressed event does not match its header", sqltext.ErrMalformed)
	}
	return plain, nil
}
