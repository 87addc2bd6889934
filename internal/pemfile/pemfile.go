// Package pemfile reads certificates and keys. It reads them as text, because a byte order mark
// would hide the first block of a file from package pem.
package pemfile

import (
	"crypto/tls"

	"github.com/remora-ha/remora/internal/textfile"
)

// MaxSize limits a file. The bundle of all public authorities has about 0.2 MiB.
const MaxSize textfile.Limit = 4

// Read returns the content of a PEM file.
func Read(file string) ([]byte, error) {
	text, err := textfile.Read(file, MaxSize)
	return []byte(text), err
}

// KeyPair reads a certificate and its private key.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
