package mysql

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/lab"
)

// asking simulates a server that always asks for the password.
func asking(c net.Conn, _ <-chan struct{}) {
	_, _ = c.Write(fakeserver.Packet(0, "\x0a8.4.0\x00"+"\x07\x00\x00\x00"+"12345678\x00"+"\xff\xf7"+"\x2d"+"\x02\x00"+
		"\xff\xdf\x15"+strings.Repeat("\x00", 10)+"123456789012\x00"+"caching_sha2_password\x00"))
	_, _ = c.Read(make([]byte, 4096))
	_, _ = c.Write(fakeserver.Packet(2, "\x01\x04"))
	_, _ = io.Copy(io.Discard, c)
}

// oneBinlog simulates a server with one binary log.
type oneBinlog struct{}

func (oneBinlog) Query(context.Context, string) ([]sqltext.Result, error) {
	return []sqltext.Result{{{"Log_name": "binlog.000001"}}}, nil
}

// If Remora does not send its password, the login fails. This is no reason for a failover.
func TestAServerThatAsksForThePasswordIsAlive(t *testing.T) {
	at := fakeserver.Serve(t, asking)
	for _, mode := range []string{session.TLSOff, session.TLSPreferred} {
		cfg := testConfig()
		cfg.PublicKeys, cfg.TLS.Mode = "", mode
		p, _ := prober(t, at, cfg)
		v := probeWithin(t, p, testLimit)
		if v.Reach != topology.Denied || !v.Alive() || !strings.Contains(v.Error, string(at)) ||
			!strings.Contains(v.Error, "mysql.public_keys") {
			t.Errorf("tls %s: %s: %s", mode, v.Reach, v.Error)
		}
		err := servers(t, cfg).Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: at})
		if err == nil || !strings.Contains(err.Error(), "requires full authentication") {
			t.Errorf("tls %s: an act ended with %v", mode, err)
		}
		options, err := cfg.LoginOptions(at)
		must(t, err)
		logs := &binlog.Logs{User: cfg.User, Login: options, Flavor: gtid.MySQL, Server: oneBinlog{}}
		if _, err := logs.Save(testContext(t), gtid.Set{}, asSQL(io.Discard), ""); err == nil ||
			!strings.Contains(err.Error(), "requires full authentication") {
			t.Errorf("tls %s: reading binary logs ended with %v", mode, err)
		}
	}
}

// Before a restart, MySQL has the account in its cache, and accepts a login without the password
// itself.
func TestMySQLAsksForThePasswordAfterARestart(t *testing.T) {
	only(t, lab.MySQL, "MariaDB never asks")
	s := alone(t, lab.ServerOptions{})
	keyless := testConfig()
	keyless.PublicKeys, keyless.TLS.Mode = "", session.TLSOff
	for _, c := range []struct {
		name string
		cfg  session.Config
		want topology.Reach
		ends string
	}{
		{"a server that was never logged in to", keyless, topology.Denied, "no public key is configured"},
		{"with its public key", testConfig(), topology.Answered, ""},
		{"without it, before a restart", keyless, topology.Answered, "no public key is configured"},
	} {
		p, _ := prober(t, addr(s), c.cfg)
		if v := probeWithin(t, p, testLimit); v.Reach != c.want {
			t.Errorf("%s: %s: %s", c.name, v.Reach, v.Error)
		}
		if found := servers(t, c.cfg).Examine(testContext(t), addr(s)); found.SessionsRefused != c.ends &&
			!strings.HasSuffix(found.SessionsRefused, c.ends) {
			t.Errorf("%s: the doctor reads %q, want %q", c.name, found.SessionsRefused, c.ends)
		}
	}
	must(t, s.Kill())
	must(t, s.Start(testContext(t)))
	p, _ := prober(t, addr(s), keyless)
	if v := probeWithin(t, p, testLimit); v.Reach != topology.Denied {
		t.Errorf("after a restart: %s: %s", v.Reach, v.Error)
	}
}

// An attacker could answer at the address of a server, accept every login, and wait for a statement
// with a password.
func TestAnUnverifiedServerGetsNoPassword(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3})
	cfg := testConfig()
	cfg.ReplicationPassword = "not what replicas have"
	cfg.Lists = func(topology.Addr) bool { return false }
	s := servers(t, cfg)
	step := model.Step{Kind: model.Repoint, Target: addr(top.Servers[1]), Source: addr(top.Servers[2])}
	if err := s.Do(testContext(t), step); err != nil {
		t.Errorf("a replica does not keep the account that it has: %v", err)
	}
	step.NewPassword = true
	if err := s.Do(testContext(t), step); !errors.Is(err, errPasswordNeeded) {
		t.Errorf("a change of the password that cannot be sent: %v", err)
	}
	must(t, s.Do(testContext(t), model.Step{Kind: model.Detach, Target: addr(top.Servers[2])}))
	step = model.Step{Kind: model.Repoint, Target: addr(top.Servers[2]), Source: addr(top.Servers[0])}
	if err := s.Do(testContext(t), step); err == nil || !strings.Contains(err.Error(), "discovery.allow") {
		t.Errorf("a server without an account: %v", err)
	}
	if lab.DefaultFlavor() != lab.MySQL {
		return
	}
	step = model.Step{Kind: model.Clone, Target: addr(top.Servers[1]), Source: addr(top.Servers[0])}
	if err := s.Do(testContext(t), step); err == nil || !strings.Contains(err.Error(), "discovery.allow") {
		t.Errorf("a clone: %v", err)
	}
}

func TestAPasswordInAServerErrorIsHidden(t *testing.T) {
	refusal := func(text string) error { return &mysqldriver.MySQLError{Number: 1198, Message: text} }
	a := &actor{cfg: &session.Config{ReplicationPassword: `it's secret`}}
	var b sqltext.Builder
	b.Secret("CHANGE MASTER TO MASTER_PASSWORD=", a.cfg.ReplicationPassword)
	for _, text := range []string{`near 'it's secret'`, "MASTER_PASSWORD=" + sqltext.Quote(a.cfg.ReplicationPassword)} {
		if err := a.fail(b.Statement(), refusal(text)); strings.Contains(err.Error(), "secret") ||
			!strings.Contains(err.Error(), "1198") {
			t.Error(err)
		}
	}
	if err := a.fail(b.Statement(), refusal("stop replication first")); !strings.Contains(err.Error(),
		"stop replication first") {
		t.Error(err)
	}
}
