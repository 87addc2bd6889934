package fleet

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// startAccess generates the secret of the fleet, unless it is to have none.
func (f *Fleet) startAccess(opts *Options) error {
	opts.Unencrypted = opts.Unencrypted || os.Getenv("REMORA_LAB_PLAIN") != ""
	if opts.Unencrypted {
		return nil
	}
	secret := access.NewSecret()
	f.SecretFile = filepath.Join(f.Lab.Dir(), "secret")
	if err := os.WriteFile(f.SecretFile, []byte(secret+"\n"), 0o600); err != nil {
		return fmt.Errorf("write the fleet secret: %w", err)
	}
	return nil
}

// settings are how a member of the fleet connects to the others.
func (f *Fleet) settings(node string) (access.Settings, error) {
	s := access.Settings{Node: node}
	if f.SecretFile != "" {
		raw, err := os.ReadFile(f.SecretFile)
		if err != nil {
			return s, err
		}
		s.Method.Secret = string(raw[:len(raw)-1])
	}
	for i := range f.APIs {
		s.Members = append(s.Members, access.Member{Name: nodeName(i), Addrs: []string{f.rafts[i], f.APIs[i]}})
	}
	return s, nil
}

func nodeName(i int) string { return fmt.Sprintf("node%d", i+1) }

// connect creates a client for each node, with the rights of that node. The client connects from
// the node's own host, so cuts do not affect it.
func (f *Fleet) connect() error {
	f.clients = nil
	for i, addr := range f.APIs {
		s, err := f.settings(nodeName(i))
		if err != nil {
			return err
		}
		client, err := f.client(s, i, addr, "")
		if err != nil {
			return err
		}
		f.clients = append(f.clients, client)
	}
	return nil
}

func (f *Fleet) client(s access.Settings, i int, addr, token string) (*api.Client, error) {
	members, err := access.New(s, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", nodeName(i), err)
	}
	dial := (&net.Dialer{}).DialContext
	if f.Nodes[i] != nil {
		dial = f.Nodes[i].Dial
	}
	transport := members.Transport(dial)
	transport.DisableKeepAlives = f.Nodes[i] != nil
	return api.NewClient(members.URL(addr), token, transport), nil
}

// User is a client of node i, from 0, that has a token, or none, and no certificate.
func (f *Fleet) User(i int, token string) (*api.Client, error) {
	s, err := f.settings("")
	if err != nil {
		return nil, err
	}
	if s.Method.Secret != "" {
		text, err := access.AuthorityPEM(s.Method.Secret)
		if err != nil {
			return nil, err
		}
		s.Method = access.Method{Files: access.Files{CA: filepath.Join(f.Lab.Dir(), "ca.pem")}}
		if err := os.WriteFile(s.Method.Files.CA, text, 0o600); err != nil {
			return nil, err
		}
	}
	return f.client(s, i, f.APIs[i], token)
}

// IsReady asks /health/ready of node i, which must run unencrypted on the machine itself.
func (f *Fleet) IsReady(ctx context.Context, i int) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+f.APIs[i]+"/health/ready", nil)
	if err != nil {
		return false
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// Client connects to a node from the node's own host, so cuts do not affect it.
func (f *Fleet) Client(i int) *api.Client { return f.clients[i] }

// access returns the section of a sidecar's configuration for authentication within the fleet.
func (f *Fleet) access() string {
	if f.SecretFile == "" {
		return ""
	}
	return fmt.Sprintf("secret: {file: %q}\n", f.SecretFile)
}
