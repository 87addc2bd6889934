package pemfile_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/internal/pemfile"
	"github.com/remora-ha/remora/internal/textfile"
)

func TestAPairThatWindowsHasSavedIsRead(t *testing.T) {
	public, private, err1 := ed25519.GenerateKey(nil)
	cert, err2 := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	key, err3 := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	write := func(kind string, der []byte) string {
		file, text := filepath.Join(t.TempDir(), "pem"), string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
		if err := os.WriteFile(file, []byte("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	certFile := write("CERTIFICATE", cert)
	if pair, err := pemfile.KeyPair(certFile, write("PRIVATE KEY", key)); err != nil || !slices.Equal(pair.Certificate[0], cert) {
		t.Errorf("the certificate differs: %v", err)
	}
	if _, err := pemfile.KeyPair(certFile, "/dev/zero"); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("an endless key: %v", err)
	}
}
