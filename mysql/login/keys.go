package login

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"strings"

	"github.com/remora-ha/remora/internal/pemfile"
)

// Keys are the public keys of known servers in encoded form: those of the RSA key pair that
// encrypts passwords (public_key.pem in a data directory), or of a TLS certificate
// (server-cert.pem).
type Keys map[string]bool

// ReadKeys reads a PEM file with any number of public keys and certificates. Without a file name,
// it returns no keys.
func ReadKeys(file string) (Keys, error) {
	if file == "" {
		return nil, nil
	}
	raw, err := ReadPEM(file)
	if err != nil {
		return nil, err
	}
	return parseKeys(file, raw)
}

// keys returns the keys of the file together with the trusted ones.
func (o Options) keys() (Keys, error) {
	keys, err := ReadKeys(o.PublicKeys)
	if err != nil || o.TrustedKeys == "" {
		return keys, err
	}
	trusted, err := parseKeys("the list of trusted keys", []byte(o.TrustedKeys))
	if err == nil {
		maps.Copy(trusted, keys)
	}
	return trusted, err
}

// hasPEM reports whether the accepted keys include a PEM block of a type.
func (o Options) hasPEM(kind string) bool {
	keys, _ := ReadPEM(o.PublicKeys) // the login reports an unreadable file
	return strings.Contains(string(keys)+o.TrustedKeys, kind+"-----")
}

// HasRSAKey reports whether a key for logins without TLS is accepted.
func (o Options) HasRSAKey() bool { return o.hasPEM("PUBLIC KEY") }

func parseKeys(file string, raw []byte) (Keys, error) {
	keys, begun := Keys{}, bytes.Count(raw, []byte("-----BEGIN "))
	for block, rest := pem.Decode(raw); block != nil; block, rest = pem.Decode(rest) {
		begun--
		key, err := publicKey(block)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		keys[encoded(key)] = true
	}
	switch {
	case begun > 0:
		return nil, fmt.Errorf(
			"%s contains a key or certificate that cannot be parsed; each BEGIN and END marker must be on its own line", file)
	case len(keys) == 0:
		return nil, fmt.Errorf("%s contains no PEM public key or certificate", file)
	}
	return keys, nil
}

// ReadPEM reads a file that may be a concatenation of files from several servers. Those that MySQL
// creates end with a NUL byte, which would hide what follows.
func ReadPEM(file string) ([]byte, error) {
	raw, err := pemfile.Read(file)
	return bytes.ReplaceAll(raw, []byte{0}, nil), err
}

func publicKey(block *pem.Block) (crypto.PublicKey, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return cert.PublicKey, nil
	}
	return nil, fmt.Errorf("the file contains a PEM block of type %s; only public keys and certificates are "+
		"allowed", block.Type)
}

// Has reports whether the list contains a key.
func (k Keys) Has(key crypto.PublicKey) bool { return k[encoded(key)] }

// encoded is empty for a key of an unknown kind, which no file holds.
func encoded(key crypto.PublicKey) string {
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return ""
	}
	return string(der)
}

// fingerprint identifies a key in messages.
func fingerprint(key crypto.PublicKey) string {
	sum := sha256.Sum256([]byte(encoded(key)))
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}
