package login

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Attempt logs in once. It also returns the connection below the client library; nil if it has not
// reached the server.
type Attempt[T any] func(context.Context, Options) (T, *Conn, error)

// Try logs in. If TLS is optional, each login succeeds that would succeed without TLS: the
// handshake may fail, and a server accepts a password that is encrypted with its RSA key only
// without TLS. end closes a connection that is not returned.
func Try[T any](ctx context.Context, o Options, attempt Attempt[T], end func(T)) (T, error) {
	if o.TLS == nil || !o.Optional {
		conn, _, err := attempt(ctx, o)
		return conn, err
	}
	hasRSAKey := o.HasRSAKey()
	// Without certificates, TLS cannot verify any server. A refusal counts as a wrong password, and
	// can lock the account.
	first := o
	first.defersTLS = hasRSAKey && !o.hasPEM("CERTIFICATE")
	conn, c, err := attempt(ctx, first)
	switch _, isRefusal := errors.AsType[*Refusal](err); {
	case c == nil || ctx.Err() != nil:
		return conn, err
	case c.awaitsTLS:
		plain, below, plainErr := attempt(ctx, o.withoutTLS())
		if plainErr != nil {
			return plain, fmt.Errorf("%w (without TLS, after this error: %s)", plainErr, err.Error())
		}
		below.encrypts = false
		return plain, nil
	case c.Encrypted() && isRefusal && hasRSAKey:
		conn, c, err = attempt(ctx, o.withoutTLS())
	}
	switch {
	case c == nil || c.Encrypted() || !c.encrypts:
		return conn, err
	case err == nil:
		return againWithTLS(ctx, o, attempt, end, conn, c), nil
	case c.mayNeedTLS():
		conn, _, err = attempt(ctx, o)
	}
	return conn, err
}

func (o Options) withoutTLS() Options {
	o.TLS = nil
	return o
}

// mayNeedTLS reports whether the server may have refused a login only because it was not encrypted.
// Other logins are not repeated, because each wrong password counts.
func (c *Conn) mayNeedTLS() bool {
	const accessDenied, tlsRequired = 1045, 3159
	mayHavePassword := c.wasCached || (c.plugin != cachingSHA2 && c.plugin != uncachedSHA)
	return c.errorNumber == tlsRequired || (c.errorNumber == accessDenied && mayHavePassword)
}

// againWithTLS replaces a connection without TLS, if it can. The server now has the account in its
// cache, so that the login needs no password.
func againWithTLS[T any](ctx context.Context, o Options, attempt Attempt[T], end func(T), plain T, c *Conn) T {
	if c.plugin == uncachedSHA {
		return plain
	}
	if deadline, ok := ctx.Deadline(); ok { // the caller needs time to use the connection
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	conn, second, err := attempt(ctx, o)
	if err != nil {
		c.encrypts = second == nil || !second.awaitsTLS || ctx.Err() != nil
		return plain
	}
	end(plain)
	return conn
}

// HasTLS reports whether the server offers TLS, and no handshake with it has failed.
func (c *Conn) HasTLS() bool { return c.encrypts }
