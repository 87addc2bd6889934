package login

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
)

// Options are what a connection needs to log in.
type Options struct {
	Server   string // host:port, for a Refusal
	Advice   string // what to do about a Refusal
	Password string
	// TLS is nil for a connection without TLS. With InsecureSkipVerify the server is not verified.
	TLS *tls.Config
	// Optional allows a login without TLS, see [Try].
	Optional bool
	// PublicKeys is the file of the servers' keys, see [ReadKeys].
	PublicKeys string
	// TrustedKeys are more keys for this server, in the format of that file.
	TrustedKeys string
	// IsUnlisted is true if the operator has not allowed this address. A valid certificate then
	// proves only that the server has the address, and does not earn it the password.
	IsUnlisted bool

	defersTLS bool // log in without TLS if the server is likely to ask for the password
}

// Conn is the connection for a client library that logs in without TLS. Its methods are not for
// concurrent use, except Close.
type Conn struct {
	net.Conn // the socket
	opts     Options
	stream   net.Conn // the socket, or TLS over it

	in        []byte // for the library, not read yet
	toLibrary byte   // the sequence number of the next packet for the library
	toServer  byte   // the sequence number of the next packet for the server

	greeted, answered, ended bool // progress of the login
	encrypts                 bool // the server has TLS
	awaitsTLS                bool // the handshake has begun, and no packet has arrived since
	plugin                   string
	challenge                []byte
	wasCached                bool   // the server has accepted the response to its challenge
	errorNumber              uint16 // with which the server has refused the login
	verified                 bool
	err                      error
}

// The authentication plugins that Conn knows.
const (
	native      = "mysql_native_password"
	cachingSHA2 = "caching_sha2_password"
	uncachedSHA = "sha256_password"
	ed25519     = "client_ed25519"
)

const (
	header        = 4
	packetLimit   = 1 << 14 // of a login; a public key of 16384 bits has less than 3000 bytes
	challengeSize = 20      // the least that the library can use
	requestSize   = 32      // of the packet that asks for TLS, which is the beginning of the response
	withTLS       = 1 << 11 // among the capabilities

	okPacket     = 0x00
	moreData     = 0x01
	switchPlugin = 0xfe
	errorPacket  = 0xff

	fastPath     = 3 // of caching_sha2_password: the response was right
	fullExchange = 4 // the server asks for the password
)

var (
	// ErrNoTLS is returned if TLS is required and the server does not offer it.
	ErrNoTLS = errors.New("the server does not support TLS, but tls.mode in Remora's configuration requires it")

	// ErrPlugin is returned if the account authenticates in clear text or with an unknown method.
	ErrPlugin = errors.New("the account's authentication plugin is not supported by Remora")
	// ErrProtocol is returned if the peer does not speak the MySQL protocol.
	ErrProtocol = errors.New("the server sent an unexpected packet during login")
)

// New protects the login on a socket. Nothing must have been read from the socket yet.
func New(socket net.Conn, opts Options) *Conn {
	return &Conn{Conn: socket, stream: socket, opts: opts}
}

// Err is the reason why a login was abandoned; nil if it was not. Client libraries do not always
// return it.
func (c *Conn) Err() error { return c.err }

// Verified reports whether the certificate proves that the server is one that the operator has
// allowed.
func (c *Conn) Verified() bool { return c.verified }

// Encrypted reports whether TLS is used.
func (c *Conn) Encrypted() bool { return c.stream != c.Conn }

// Read returns the data that is safe to pass to the library.
func (c *Conn) Read(b []byte) (int, error) {
	if len(c.in) == 0 {
		if c.ended {
			return c.stream.Read(b)
		}
		if err := c.advance(); err != nil {
			return 0, c.giveUp(err)
		}
	}
	n := copy(b, c.in)
	c.in = c.in[n:]
	return n, nil
}

// Write sends the data of the library. During the login, each call must contain one packet.
func (c *Conn) Write(b []byte) (int, error) {
	if c.ended {
		return c.stream.Write(b)
	}
	if len(b) < header || size(b) != len(b)-header {
		return 0, c.giveUp(ErrProtocol)
	}
	c.toLibrary = b[3] + 1
	p := b[header:]
	if !c.answered {
		c.answered = true
		var err error
		if p, err = c.encrypt(p); err != nil {
			return 0, c.giveUp(err)
		}
	}
	if err := c.send(p); err != nil {
		return 0, c.giveUp(err)
	}
	return len(b), nil
}

// encrypt switches to TLS if that is configured. It returns the library's response in the form for
// the server.
func (c *Conn) encrypt(response []byte) ([]byte, error) {
	switch {
	case len(response) < requestSize:
		return nil, ErrProtocol
	case c.opts.TLS == nil, !c.encrypts && c.opts.Optional, c.opts.defersTLS && c.plugin == cachingSHA2:
		return response, nil
	case !c.encrypts:
		return nil, ErrNoTLS
	}
	response = append([]byte(nil), response...)
	binary.LittleEndian.PutUint32(response, binary.LittleEndian.Uint32(response)|withTLS)
	if err := c.send(response[:requestSize]); err != nil {
		return nil, err
	}
	conn := tls.Client(c.Conn, c.opts.TLS)
	c.awaitsTLS = true
	if err := conn.Handshake(); err != nil {
		return nil, err
	}
	c.stream = conn
	c.verified = !c.opts.TLS.InsecureSkipVerify && !c.opts.IsUnlisted
	if !c.verified {
		keys, err := c.opts.keys()
		if err != nil {
			c.awaitsTLS = false
			return nil, fmt.Errorf("public keys: %w", err)
		}
		c.verified = keys.Has(conn.ConnectionState().PeerCertificates[0].PublicKey)
	}
	return response, nil
}

// giveUp records why the login is aborted.
func (c *Conn) giveUp(err error) error {
	if c.err == nil {
		c.err = err
	}
	return err
}

// send sends a packet to the server.
func (c *Conn) send(payload []byte) error {
	n := len(payload)
	packet := append([]byte{byte(n), byte(n >> 8), byte(n >> 16), c.toServer}, payload...)
	c.toServer++
	_, err := c.stream.Write(packet)
	return err
}

// receive reads a packet of the server, and nothing beyond it.
func (c *Conn) receive() ([]byte, error) {
	head := make([]byte, header)
	if _, err := io.ReadFull(c.stream, head); err != nil {
		return nil, err
	}
	if n := size(head); n == 0 || n > packetLimit {
		return nil, ErrProtocol
	}
	c.toServer, c.awaitsTLS = head[3]+1, false
	payload := make([]byte, size(head))
	_, err := io.ReadFull(c.stream, payload)
	return payload, err
}

// deliver gives the library a packet.
func (c *Conn) deliver(payload []byte) {
	n := len(payload)
	c.in = append([]byte{byte(n), byte(n >> 8), byte(n >> 16), c.toLibrary}, payload...)
	c.toLibrary++
}

func size(head []byte) int { return int(head[0]) | int(head[1])<<8 | int(head[2])<<16 }
