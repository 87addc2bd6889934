package client

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"

	"github.com/remora-ha/remora/internal/mysql/sqltext"
)

// The packets of commands without arguments.
var (
	quitPacket = []byte{1, 0, 0, 0, comQuit}
	pingPacket = []byte{1, 0, 0, 0, comPing}
)

// QueryReused sends statements as Query does. Its results are valid until release is called, their
// strings also after that.
func (c *Conn) QueryReused(ctx context.Context, statements string) (
	results []sqltext.Result, release func(), err error,
) {
	stream := io.ReadWriter(c.wire)
	if !c.wire.plain() {
		stream = c.lent // which decrypts
	}
	a := c.newAnswer()
	err = c.exchange(ctx, func() error {
		if c.pinging {
			if err := c.readPong(); err != nil {
				return err
			}
		}
		if err := a.send(stream, comQuery, statements); err != nil {
			return err
		}
		for more := true; more; {
			var res sqltext.Result
			var err error
			if res, more, err = a.result(stream, len(results)); err != nil {
				return err
			}
			if res != nil {
				results = append(results, res)
			}
		}
		return nil
	})
	if err != nil && len(results) > 0 && ctx.Err() != nil && ErrorNumber(err) == 0 {
		err = fmt.Errorf("%w: %w", errStalled, err)
	}
	return results, a.release, err
}

// exchange sends and reads within ctx. Unless the server answered, it closes the connection: the
// rest of an answer must not be read as the next one.
func (c *Conn) exchange(ctx context.Context, do func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = c.wire.Close() })
	err := c.guard(ctx, func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return do()
	})
	stop()
	if err != nil && ErrorNumber(err) == 0 {
		c.Abandon()
	}
	return err
}

// Ping checks whether the server answers. That needs a fraction of the CPU time of a query. If the
// answer to SendPing was not received yet, Ping waits for it.
func (c *Conn) Ping(ctx context.Context) error {
	if !c.wire.plain() {
		return c.guard(ctx, func() error { return c.driver.(driver.Pinger).Ping(ctx) })
	}
	return c.exchange(ctx, func() error {
		if !c.pinging {
			if _, err := c.wire.Write(pingPacket); err != nil {
				return err
			}
		}
		return c.readPong()
	})
}

// SendPing sends a ping and does not wait for the answer; see PongReceived. It returns false if
// that is not possible: the connection is encrypted or broken, or the last ping was not answered.
func (c *Conn) SendPing() bool {
	if c.pinging || !c.wire.plain() || c.Broken() {
		return false
	}
	_, err := c.wire.Write(pingPacket)
	c.pinging = err == nil
	return c.pinging
}

// PongReceived says whether the answer to SendPing was received. It never waits.
func (c *Conn) PongReceived() bool {
	if !c.pinging || !c.wire.holdsPacket() {
		return false
	}
	if err := c.readPong(); err != nil {
		c.Abandon() // as after any other malformed answer
		return false
	}
	return true
}

// readPong reads the answer to a ping.
func (c *Conn) readPong() error {
	c.wire.allow(answerLimit)
	a := c.newAnswer()
	defer a.release()
	p, err := a.packet(c.wire)
	if err == nil && p[0] != okHeader {
		err = fmt.Errorf("%w: a ping is answered with 0x%02x", sqltext.ErrMalformed, p[0])
	}
	c.pinging = false
	return err
}

// errStalled is returned if only a part of the results arrived in time.
var errStalled = errors.New("the server sent a part of its answer and then nothing more")

// newAnswer returns a buffer for the next answer. Call release after use.
func (c *Conn) newAnswer() *answer {
	a := answers.Get().(*answer)
	a.buf, a.from, a.seq, a.took, a.cells, a.old = a.buf[:0], 0, 1, 0, 0, c.wire.endsWithEOF()
	return a
}
