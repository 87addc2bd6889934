package login

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
)

// Offer is what a server shows to a client that has no account.
type Offer struct {
	IsMariaDB bool
	// AsksForPasswords is true if its default plugin asks for the password itself.
	AsksForPasswords bool
	HasTLS           bool
	// Key is its certificate or its RSA key in PEM form; empty if this attempt has not shown one.
	Key string
}

// maxKeySize limits a certificate or a key in PEM form, in bytes.
const maxKeySize = 16 << 10

// ReadOffer reads the certificate of a server, or without `conf` its RSA key. It logs in as a user
// that does not exist, so that it reveals nothing and can lock no account. MySQL gives such a user
// a random plugin, and not each plugin has a key.
func ReadOffer(socket net.Conn, conf *tls.Config) (Offer, error) {
	c := New(socket, Options{TLS: conf, Optional: true})
	greeting, err := c.receive()
	if err == nil {
		err = c.greet(greeting)
	}
	if err != nil {
		return Offer{}, err
	}
	if c.ended {
		return Offer{}, fmt.Errorf("the server refuses the connection: %.200q", greeting[3:])
	}
	version, _, _ := bytes.Cut(greeting, []byte{0})
	offer := Offer{IsMariaDB: bytes.Contains(version, []byte("MariaDB")), AsksForPasswords: c.plugin == cachingSHA2,
		HasTLS: c.encrypts}
	response, err := c.encrypt(responseOfNobody())
	if err != nil {
		return offer, err
	}
	if secure, ok := c.stream.(*tls.Conn); ok {
		offer.Key = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE",
			Bytes: secure.ConnectionState().PeerCertificates[0].Raw}))
	}
	if key := c.failLogin(response); key != nil && offer.Key == "" {
		offer.Key = string(pem.EncodeToMemory(key))
	}
	if offer.Key != "" {
		_, err = Fingerprint(offer.Key)
	}
	return offer, err
}

// responseOfNobody returns the first packet of a client with a random name and a wrong password.
func responseOfNobody() []byte {
	const (
		longPassword, protocol41, secureConnection, pluginAuth = 1, 1 << 9, 1 << 15, 1 << 19
		utf8mb4                                                = 45
	)
	p := make([]byte, requestSize)
	binary.LittleEndian.PutUint32(p, longPassword|protocol41|secureConnection|pluginAuth)
	binary.LittleEndian.PutUint32(p[4:], packetLimit)
	p[8] = utf8mb4
	p = append(p, "remora_reads_key_"+rand.Text()[:8]+"\x00"...)
	p = append(append(p, sha256.Size), wrongResponse(sha256.Size)...)
	return append(p, cachingSHA2+"\x00"...)
}

func wrongResponse(size int) []byte { return bytes.Repeat([]byte{'x'}, size) }

// failLogin continues a login until the server refuses it, because an abandoned one would count
// towards max_connect_errors. It returns the RSA key if the server has sent one.
func (c *Conn) failLogin(next []byte) (key *pem.Block) {
	const mostPackets = 5
	for range mostPackets {
		if c.send(next) != nil {
			break
		}
		p, err := c.receive()
		if err != nil || p[0] == errorPacket || p[0] == okPacket {
			break
		}
		plugin, _, _ := bytes.Cut(p[1:], []byte{0})
		block, _ := pem.Decode(p[1:])
		isSwitch := p[0] == switchPlugin
		switch asksForKey := !c.Encrypted() && key == nil; {
		case !isSwitch && block != nil:
			key, next = &pem.Block{Type: block.Type, Bytes: block.Bytes}, []byte{0}
		case !isSwitch && asksForKey:
			next = []byte{2}
		case string(plugin) == uncachedSHA && asksForKey:
			next = []byte{1}
		case string(plugin) == cachingSHA2:
			next = wrongResponse(sha256.Size)
		case string(plugin) == native:
			next = wrongResponse(challengeSize)
		default:
			next = []byte{0}
		}
	}
	return key
}

// Fingerprint returns the SHA-256 sum of one certificate or public key in PEM form, in the format
// of `openssl x509 -fingerprint -sha256`.
func Fingerprint(text string) (string, error) {
	block, _ := pem.Decode([]byte(text))
	switch {
	case len(text) > maxKeySize:
		return "", fmt.Errorf("the key has more than %d bytes", maxKeySize)
	case block == nil || string(pem.EncodeToMemory(block)) != text:
		return "", errors.New("the key is not exactly one PEM block")
	}
	if _, err := publicKey(block); err != nil {
		return "", err
	}
	sum := sha256.Sum256(block.Bytes)
	return strings.ReplaceAll(fmt.Sprintf("% X", sum[:]), " ", ":"), nil
}

// Knows reports whether a certificate or a public key in PEM form has one of the accepted keys.
func (o Options) Knows(text string) bool {
	keys, _ := o.keys() // a login reports an unreadable file
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return false
	}
	key, err := publicKey(block)
	return err == nil && keys.Has(key)
}
