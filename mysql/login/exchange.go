package login

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1" //nolint:gosec // the protocol wants it
	"encoding/binary"
	"encoding/pem"
	"fmt"
)

// Refusal is a login that ended because the server asked for the password and is not verified.
type Refusal struct{ Server, Cause, Advice string }

func (r *Refusal) Error() string {
	return fmt.Sprintf("%s requires full authentication, but Remora will not send the password because "+
		"%s; %s", r.Server, r.Cause,
		r.Advice)
}

// advance handles the next packet of the server. It passes harmless packets to the library, and
// answers the others.
func (c *Conn) advance() error {
	p, err := c.receive()
	if err != nil {
		return err
	}
	if !c.greeted {
		c.greeted = true
		return c.greet(p)
	}
	switch p[0] {
	case okPacket, errorPacket:
		return c.end(p)
	case switchPlugin:
		return c.switchTo(p[1:])
	case moreData:
		switch {
		case c.plugin != cachingSHA2 || len(p) != 2:
			return ErrProtocol
		case p[1] == fastPath:
			c.wasCached = true
			c.deliver(p)
			return nil
		case p[1] == fullExchange:
			return c.tell(2)
		}
	}
	return ErrProtocol
}

// greet reads the greeting: protocol, version, connection, and the challenge and the capabilities
// in two parts each.
func (c *Conn) greet(p []byte) error {
	if p[0] == errorPacket {
		return c.end(p)
	}
	const (
		// Offsets and sizes in the handshake packet, counted from the end of the server's version.
		challengeAt, challengeRestAt = 4, 31
		challengeRestSize            = 12
		capabilitiesAt               = 13
		shortestSize, pluginAt       = 15, challengeRestAt + challengeRestSize + 1
	)
	version := bytes.IndexByte(p, 0)
	if p[0] != 10 || version < 0 || len(p) < version+1+shortestSize {
		return ErrProtocol
	}
	rest := p[version+1:]
	c.encrypts = binary.LittleEndian.Uint16(rest[capabilitiesAt:])&withTLS != 0
	c.plugin, c.challenge = native, bytes.Clone(rest[challengeAt:challengeAt+8])
	if len(rest) >= pluginAt {
		c.challenge = append(c.challenge, rest[challengeRestAt:challengeRestAt+challengeRestSize]...)
		// The account may have another plugin, to which the server then switches.
		if name, _, _ := bytes.Cut(rest[pluginAt:], []byte{0}); string(name) == cachingSHA2 {
			c.plugin = cachingSHA2
		} else {
			p = append(p[:len(p)-len(rest)+pluginAt:len(p)-len(rest)+pluginAt], native+"\x00"...)
		}
	}
	if len(c.challenge) < challengeSize {
		return ErrProtocol
	}
	c.deliver(p)
	return nil
}

// switchTo lets the library answer with a plugin that does not reveal the password.
func (c *Conn) switchTo(p []byte) error {
	name, challenge, _ := bytes.Cut(p, []byte{0})
	c.plugin, c.challenge = string(name), bytes.Clone(bytes.TrimSuffix(challenge, []byte{0}))
	switch c.plugin {
	case native, cachingSHA2, ed25519:
		if len(challenge) < challengeSize {
			return ErrProtocol
		}
		c.deliver(append([]byte{switchPlugin}, p...))
		return nil
	case uncachedSHA:
		return c.tell(1)
	}
	return fmt.Errorf("%w: %.40q", ErrPlugin, c.plugin)
}

// tell sends the password if the server may receive it. The library gets only the result. The
// request for the server's public key depends on the plugin.
func (c *Conn) tell(askForKey byte) error {
	secret := append([]byte(c.opts.Password), 0)
	if !c.verified && c.opts.Password != "" {
		key, err := c.knownKey(askForKey)
		if err != nil {
			return err
		}
		for i := range secret {
			secret[i] ^= c.challenge[i%len(c.challenge)]
		}
		if secret, err = rsa.EncryptOAEP(sha1.New(), rand.Reader, key, secret, nil); err != nil { //nolint:gosec // as above
			return err
		}
	}
	if err := c.send(secret); err != nil {
		return err
	}
	p, err := c.receive()
	if err != nil {
		return err
	}
	return c.end(p)
}

// end gives the library the last packet of a login. The library panics on a packet that is too
// short, and then leaves a goroutine behind.
func (c *Conn) end(p []byte) error {
	const longInteger, withState = 0xfb, 9
	isOK := p[0] == okPacket && len(p) >= 5 && p[1] < longInteger && p[2] < longInteger
	isError := p[0] == errorPacket && len(p) > 3 && (p[3] != '#' || len(p) >= withState)
	if !isOK && !isError {
		return ErrProtocol
	}
	if isError {
		c.errorNumber = binary.LittleEndian.Uint16(p[1:])
	}
	c.ended = true
	c.deliver(p)
	return nil
}

// knownKey asks the server for its public key, and returns it if it is a configured one.
func (c *Conn) knownKey(ask byte) (*rsa.PublicKey, error) {
	keys, cause := c.keys()
	if cause != "" {
		return nil, c.refuse(cause)
	}
	if err := c.send([]byte{ask}); err != nil {
		return nil, err
	}
	p, err := c.receive()
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(p[1:])
	if p[0] != moreData || block == nil || len(c.challenge) == 0 {
		return nil, ErrProtocol
	}
	key, err := publicKey(block)
	if err != nil {
		return nil, ErrProtocol
	}
	known, isRSA := key.(*rsa.PublicKey)
	if !isRSA || !keys.Has(key) {
		return nil, c.refuse(unknownKey(key))
	}
	return known, nil
}

// keys returns the keys that can identify the server, or the reason why there are none.
func (c *Conn) keys() (keys Keys, cause string) {
	keys, err := c.opts.keys()
	switch {
	case err != nil:
		return nil, "the configured public keys cannot be read: " + err.Error()
	case c.Encrypted() && !c.opts.TLS.InsecureSkipVerify:
		return nil, "the server is not trusted, and this node's file lists it neither in `seeds` nor in `discovery.allow`"
	case c.Encrypted():
		return nil, "the server's TLS certificate is not verified"
	case len(keys) == 0:
		return nil, "the connection is not encrypted and no public key is configured"
	}
	return keys, ""
}

func unknownKey(key crypto.PublicKey) string {
	return "the server's public key " + fingerprint(key) + " is not one of the configured keys"
}

// WouldRefuse returns the reason why the server would not get the password at a later login; empty
// if it would, or does not need it. The public key, in PEM form, is the one that the server would
// send, or empty if unknown.
func (c *Conn) WouldRefuse(publicKeyPEM string) string {
	if c.verified || c.opts.Password == "" || (c.plugin != cachingSHA2 && c.plugin != uncachedSHA) {
		return ""
	}
	keys, cause := c.keys()
	if cause != "" {
		return cause
	}
	block, _ := pem.Decode([]byte(publicKeyPEM))
	if block == nil {
		return ""
	}
	if key, err := publicKey(block); err != nil || !keys.Has(key) {
		return unknownKey(key)
	}
	return ""
}

// refuse ends the login with an empty password. If it only disconnected, the server would count a
// handshake error, and after max_connect_errors it would block this host together with its
// ProxySQL.
func (c *Conn) refuse(cause string) error {
	_ = c.send([]byte{0})
	return &Refusal{Server: c.opts.Server, Cause: cause, Advice: c.opts.Advice}
}
