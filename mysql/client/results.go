package client

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/sqltext"
)

var (
	// errStalled is returned if only a part of the results arrived in time.
	errStalled  = errors.New("the server stalled in the middle of a response")
	errTooLarge = fmt.Errorf("%w: the response exceeds the limit of %d results, %d rows per result or %d values",
		sqltext.ErrMalformed, resultLimit, rowLimit, cellLimit)
)

// readResults reads all results of an answer as text. With an error it returns the complete ones.
func readResults(rows driver.RowsNextResultSet) (results []sqltext.Result, err error) {
	for cells := 0; err == nil && len(rows.Columns()) > 0; err = rows.NextResultSet() {
		names, result := rows.Columns(), sqltext.Result{}
		values := make([]driver.Value, len(names))
		for err = rows.Next(values); err == nil; err = rows.Next(values) {
			cells += len(names)
			if cells > cellLimit || len(result) == rowLimit {
				return results, errTooLarge
			}
			result = append(result, rowOf(names, values))
		}
		switch {
		case !errors.Is(err, io.EOF):
			return results, err
		case len(results) == resultLimit:
			return results, errTooLarge
		}
		results = append(results, result)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return results, err
}

// tableLimit is the number of values in the result of [Conn.Table]. ProxySQL has 13 for each row of
// a server, and 4 for each session.
const tableLimit = 1 << 21

// readTable reads one result as text, NULL as "".
func readTable(rows driver.Rows, columns int) (table [][]string, err error) {
	values := make([]driver.Value, len(rows.Columns()))
	for err = rows.Next(values); err == nil; err = rows.Next(values) {
		if len(values) < max(1, columns) || (len(table)+1)*(len(values)+2) > tableLimit {
			return nil, fmt.Errorf("%w: the result has fewer than %d columns, or more than %d values", sqltext.ErrMalformed,
				columns, tableLimit)
		}
		table = append(table, xslices.Map(values, textOf))
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return table, rows.Close()
}

// rowOf converts the values of the driver to text. It omits NULL.
func rowOf(names []string, values []driver.Value) sqltext.Row {
	row := make(sqltext.Row, len(names))
	for i, value := range values {
		if value != nil {
			row[names[i]] = textOf(value)
		}
	}
	return row
}

func textOf(value driver.Value) string {
	switch v := value.(type) {
	case nil:
		return ""
	case []byte:
		return string(v)
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}

// checkedConn refuses packets that the driver could read as an enormous number of columns. The
// driver allocates memory for that number before it reads the columns, which would end the process.
type checkedConn struct {
	*login.Conn
	isChecked bool    // the login is over
	start     [8]byte // of the current packet: its header and a length of up to four bytes
	at, size  int     // the position in the current packet, and its size with the header
	err       error
}

// Read implements net.Conn.
func (c *checkedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	for rest := b[:n]; c.isChecked && len(rest) > 0; {
		step := min(len(rest), c.size-c.at)
		if c.at < len(c.start) {
			c.start[c.at], step = rest[0], 1
		}
		c.at, rest = c.at+step, rest[step:]
		if c.at == 4 {
			c.size = 4 + uint24(c.start[:])
		}
		if c.at == len(c.start) && c.announcesTooMuch() {
			c.err = fmt.Errorf("%w: the response has too many columns, or its first value exceeds 1 MiB", sqltext.ErrMalformed)
			return 0, c.err
		}
		if c.at == c.size {
			c.at, c.size = 0, 0
		}
	}
	return n, err
}

func uint24(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }

// announcesTooMuch checks the number at the start of a packet, for which the driver would allocate.
func (c *checkedConn) announcesTooMuch() bool {
	switch c.start[4] {
	case 0xfe: // a longer packet is not the end of a result, but a number of 8 bytes
		return c.size > 12
	case 0xfd: // a row contains its first value; a number of columns does not
		return uint24(c.start[5:]) > min(1<<20, c.size)
	}
	return false
}
