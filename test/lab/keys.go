package lab

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// The files of the key pair that encrypts passwords, as MySQL names them in its data directory.
const (
	publicKeyFile  = "public_key.pem"
	privateKeyFile = "private_key.pem"
)

// PublicKeys is a file with the public key that all MySQL servers of labs have, for clients that
// demand a known one. The key pair is made once and kept in the user's cache directory.
func PublicKeys() (string, error) {
	dir, err := keyPair()
	return filepath.Join(dir, publicKeyFile), err
}

// keyPair is the folder that holds the key pair.
func keyPair() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir() // no home
	}
	dir := filepath.Join(cache, "remora-lab", "rsa")
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := makeKeyPair(dir); err != nil {
		return "", fmt.Errorf("make the key pair of MySQL servers: %w", err)
	}
	return dir, nil
}

func makeKeyPair(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "new-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return err
	}
	private := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	err = errors.Join(
		os.WriteFile(filepath.Join(work, publicKeyFile),
			pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o644),
		os.WriteFile(filepath.Join(work, privateKeyFile), pem.EncodeToMemory(private), 0o600),
	)
	if err != nil {
		return err
	}
	if err := os.Rename(work, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	} // else another process was faster
	return os.Chmod(dir, 0o755)
}

// copyKeyPair replaces the key pair in a data directory by that of all labs.
func copyKeyPair(data string) error {
	dir, err := keyPair()
	for _, name := range []string{publicKeyFile, privateKeyFile} {
		if err != nil {
			return err
		}
		var raw []byte
		if raw, err = os.ReadFile(filepath.Join(dir, name)); err == nil {
			err = os.WriteFile(filepath.Join(data, name), raw, 0o600)
		}
	}
	return err
}
