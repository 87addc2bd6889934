package session

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/dial"
	"github.com/remora-ha/remora/mysql/login"
)

// ServerKey is the key that a server presents.
type ServerKey struct {
	// PEM and Fingerprint are empty if the server has no key.
	PEM, Fingerprint string
	// IsNeeded is true if the server would not get the password unless this key is accepted.
	IsNeeded bool
}

// ReadKey returns the key by which a login with these settings would identify a server. It sends
// neither the name nor the password of an account.
func ReadKey(ctx context.Context, addr topology.Addr, cfg *Config) (ServerKey, error) {
	options, err := cfg.LoginOptions(addr)
	if err != nil {
		return ServerKey{}, err
	}
	offer, err := readOffer(ctx, addr, options.TLS)
	if err != nil && offer.HasTLS && options.Optional { // a login would continue without TLS too
		options.TLS = nil
		offer, err = readOffer(ctx, addr, nil)
	}
	isEncrypted := offer.HasTLS && options.TLS != nil
	switch {
	case err != nil:
		return ServerKey{}, err
	case !isEncrypted && options.TLS != nil && !options.Optional:
		return ServerKey{}, login.ErrNoTLS
	}
	mayAsk := !offer.IsMariaDB && (offer.AsksForPasswords || cfg.PublicKeys != "")
	key := ServerKey{PEM: offer.Key}
	if mayAsk && !isEncrypted && key.PEM == "" {
		key.PEM, err = readRSAKey(ctx, addr)
	}
	if key.PEM == "" {
		return key, err
	}
	key.IsNeeded = mayAsk && cfg.TLS.Mode != TLSVerify && !options.Knows(key.PEM)
	if key.IsNeeded && isEncrypted && options.Optional && options.HasRSAKey() {
		rsa, _ := readRSAKey(ctx, addr) // without it, the certificate is needed
		key.IsNeeded = !options.Knows(rsa)
	}
	key.Fingerprint, err = login.Fingerprint(key.PEM)
	return key, err
}

// Fingerprint is [login.Fingerprint].
func Fingerprint(pem string) (string, error) { return login.Fingerprint(pem) }

// readRSAKey tries until the server chooses a plugin with a key, which two of its three have.
func readRSAKey(ctx context.Context, addr topology.Addr) (string, error) {
	const attempts = 12
	for range attempts {
		if offer, err := readOffer(ctx, addr, nil); err != nil || offer.Key != "" {
			return offer.Key, err
		}
	}
	return "", errors.New("the connection has no TLS, and the server sends no RSA public key")
}

func readOffer(ctx context.Context, addr topology.Addr, conf *tls.Config) (login.Offer, error) {
	socket, err := dial.TCP(ctx, &net.Dialer{}, string(addr))
	if err != nil {
		return login.Offer{}, err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	offer, err := login.ReadOffer(socket, conf)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the server did not answer in time: %w", ctx.Err())
	}
	return offer, err
}
