package hostile

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"math/big"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// trickle is the pause between two pieces of a message that never ends.
const trickle = 200 * time.Millisecond

// attack opens one kind of connection and returns the number of messages sent. The connection stays
// open until the sidecar closes it or ctx ends.
type attack struct {
	name string
	send func(ctx context.Context, conn net.Conn) (messages int)
}

var attacks = []attack{
	{"idle", func(context.Context, net.Conn) int { return 0 }},
	{"random bytes", randomBytes},
	{"endless HTTP header", endless("GET /v1/status HTTP/1.1\r\nHost: remora\r\n", "X-Filler: 0123456789\r\n")},
	{"large HTTP header", once("POST /health/live HTTP/1.1\r\nHost: remora\r\nContent-Length: 9\r\nX-Filler: " +
		strings.Repeat("x", 1000<<10) + "\r\n\r\n")},
	{"endless HTTP body", endless("POST /peer/v1/report HTTP/1.1\r\nHost: remora\r\nContent-Length: 1099511627776\r\n\r\n",
		string(make([]byte, 4<<10)))},
	{"TLS without a certificate", tlsWithoutCertificate},
	{"TLS with a forged chain", tlsWithForgedChain},
	// A record of 512 bytes with a ClientHello, of which 11 bytes come.
	{"incomplete TLS handshake", once("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")},
	// AppendEntries with a map of ten fields, of which half a number comes.
	{"incomplete raft message", once("\x00\x8a\xa4Term\xcf\x00\x00")},
	// AppendEntries with a field that claims to have 4 GB.
	{"raft message with a false size", once("\x00\x81\xa6Leader\xc6\xff\xff\xff\xff")},
}

func once(message string) func(context.Context, net.Conn) int {
	return func(_ context.Context, conn net.Conn) int {
		if _, err := io.WriteString(conn, message); err != nil {
			return 0
		}
		return 1
	}
}

func endless(first, piece string) func(context.Context, net.Conn) int {
	return func(ctx context.Context, conn net.Conn) int {
		tick := time.NewTicker(trickle)
		defer tick.Stop()
		_, err := io.WriteString(conn, first)
		sent := 0
		for ; err == nil; sent++ {
			select {
			case <-ctx.Done():
				return sent
			case <-tick.C:
				_, err = io.WriteString(conn, piece)
			}
		}
		return sent
	}
}

func randomBytes(_ context.Context, conn net.Conn) int {
	if _, err := io.CopyN(conn, rand.Reader, 16<<10); err != nil {
		return 0
	}
	return 1
}

func tlsWithoutCertificate(ctx context.Context, conn net.Conn) int {
	client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	if client.HandshakeContext(ctx) != nil {
		return 0
	}
	return once("GET /v1/status HTTP/1.1\r\nHost: remora\r\n\r\n")(ctx, client)
}

// forgedChain returns certificates that could all have signed each other, but did not: verifying
// the first one means trying all.
var forgedChain = sync.OnceValue(func() (chain tls.Certificate) {
	for i := range 99 {
		key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
		if err != nil {
			panic(err)
		}
		same := pkix.Name{CommonName: "authority"}
		template := &x509.Certificate{SerialNumber: big.NewInt(int64(i)), Subject: same, IsCA: true,
			BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			panic(err)
		}
		if i == 0 {
			chain.PrivateKey = key
		}
		chain.Certificate = append(chain.Certificate, der)
	}
	return chain
})

func tlsWithForgedChain(ctx context.Context, conn net.Conn) int {
	chain := forgedChain()
	client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &chain, nil }})
	if client.HandshakeContext(ctx) != nil {
		return 0
	}
	return 1
}

// forge sends complete raft messages, as a sidecar would, until ctx ends.
func forge(ctx context.Context, target string) (messages int) {
	transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Second, io.Discard)
	if err != nil {
		return 0
	}
	defer func() { _ = transport.Close() }()
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("attacker"),
		Addr: []byte("127.0.0.1:1")}
	tick := time.NewTicker(trickle)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return messages
		case <-tick.C:
		}
		address := raft.ServerAddress(target)
		for _, err := range []error{
			transport.AppendEntries("", address, &raft.AppendEntriesRequest{RPCHeader: header, Term: 1 << 40},
				&raft.AppendEntriesResponse{}),
			transport.RequestVote("", address, &raft.RequestVoteRequest{RPCHeader: header, Term: 1 << 40,
				LeadershipTransfer: true}, &raft.RequestVoteResponse{}),
			transport.TimeoutNow("", address, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{}),
		} {
			if err == nil {
				messages++
			}
		}
	}
}
