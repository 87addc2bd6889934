package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
)

// AddVoter starts a proxy and a sidecar that joins the fleet through its first running member. It
// waits until the sidecar votes.
func (f *Fleet) AddVoter(ctx context.Context) error {
	i := len(f.Sidecars)
	f.Nodes = append(f.Nodes, nil)
	p, err := f.startProxy(ctx, i, nil)
	if err != nil {
		return err
	}
	self, err := f.addAddresses(i)
	if err != nil {
		return err
	}
	member := f.APIs[max(0, slices.IndexFunc(f.Sidecars, (*lab.Process).Running))]
	f.Proxies = append(f.Proxies, p)
	text, _, _ := strings.Cut(f.config(i, fmt.Sprintf("%sjoin: [%q]\n", self, member), f.DataDir(i), f.opts), "clusters:")
	if err := errors.Join(f.connect(), f.startSidecar(ctx, i, text)); err != nil {
		return err
	}
	return f.AwaitVote(ctx, i)
}

// AwaitVote waits until sidecar i, from 0, is a voter that reports.
func (f *Fleet) AwaitVote(ctx context.Context, i int) error {
	return lab.Eventually(ctx, nodeName(i)+" votes", 20*time.Millisecond, func() (bool, string) {
		s, err := f.Status(ctx)
		n, _ := xslices.Find(s.Nodes, func(n api.NodeStatus) bool { return n.Name == nodeName(i) })
		return n.Membership == "voter" && n.Leased && n.ReportAge.D() < recently/2,
			fmt.Sprintf("%+v, %v\n%s", n, err, f.Sidecars[i].LogTail(5))
	})
}

// Agent is an agent with its proxy.
type Agent struct {
	*lab.Process
	Proxy     *lab.Proxy
	leaseFile string
}

// AgentConfig returns the file of an agent, without the section proxysql. The first call creates a
// token and an account that can only read.
func (f *Fleet) AgentConfig(ctx context.Context, name, dataDir string) (string, error) {
	token, ca := filepath.Join(f.Lab.Dir(), "agent-token"), filepath.Join(f.Lab.Dir(), "ca.pem")
	if _, err := os.Stat(token); err != nil {
		if err := f.prepareAgents(ctx, token, ca); err != nil {
			return "", fmt.Errorf("prepare the fleet for agents: %w", err)
		}
	}
	quoted := xslices.Map(f.APIs, strconv.Quote)
	return fmt.Sprintf(`node: %s
role: agent
data_dir: %q
join: [%s]
agent: {token: {file: %q}, ca: %q}
mysql: {user: reader, password: {env: REMORA_MYSQL_PASSWORD}, public_keys: %q}
log: {level: %s}
`, name, dataDir, strings.Join(quoted, ", "), token, ca, f.keys, logLevel()), nil
}

func (f *Fleet) prepareAgents(ctx context.Context, tokenFile, caFile string) error {
	s, err := f.settings("")
	if err != nil {
		return err
	}
	ca, err := access.AuthorityPEM(s.Method.Secret)
	if err != nil {
		return err
	}
	token, err := api.CreateToken.Send(ctx, f.clients[0], api.TokenRequest{Name: "agents", Role: string(access.Agent)})
	if err != nil {
		return err
	}
	primary, err := f.Primary(ctx)
	if err != nil {
		return err
	}
	privileges := "REPLICATION CLIENT"
	if primary.Flavor() == lab.MariaDB {
		privileges = "SLAVE MONITOR, BINLOG MONITOR"
	}
	for _, statement := range []string{"CREATE USER reader IDENTIFIED BY '" + lab.RemoraUser.Password + "'",
		"GRANT " + privileges + " ON *.* TO reader"} {
		if _, err := primary.DB().ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return errors.Join(os.WriteFile(caFile, ca, 0o600), os.WriteFile(tokenFile, []byte(token.Token), 0o600),
		f.CaughtUp(ctx))
}

// AddAgent starts a proxy and an agent, and waits until the proxy routes writes.
func (f *Fleet) AddAgent(ctx context.Context, name string) (a Agent, err error) {
	text, err := f.AgentConfig(ctx, name, filepath.Join(f.Lab.Dir(), name, "data"))
	if err != nil {
		return a, err
	}
	a.Proxy, err = f.newProxy(ctx, lab.ProxyOptions{Name: name + "-proxy"})
	if err != nil {
		return a, err
	}
	health, err := f.Lab.Addr()
	if err != nil {
		return a, err
	}
	a.leaseFile = filepath.Join(f.Lab.Dir(), name, "lease")
	text += fmt.Sprintf("proxysql: {admin: %q, password: {env: REMORA_PROXYSQL_PASSWORD}, drain_time: 200ms, "+
		"timeout: %s}\n%s\napi: {listen: %q}\n", a.Proxy.AdminAddr, f.proxyTimeout(), f.leaseConfig(a.leaseFile), health)
	a.Process, err = f.Lab.Sidecar(ctx, lab.SidecarOptions{Name: name, Binary: f.Binary, Config: text, Env: passwords})
	if err != nil {
		return a, err
	}
	return a, lab.Eventually(ctx, name+" routes writes", 20*time.Millisecond, func() (bool, string) {
		var n int
		err := a.Proxy.Admin().QueryRowContext(ctx, fmt.Sprintf("SELECT COUNT(*) FROM runtime_mysql_servers WHERE "+
			"hostgroup_id = %d AND status = 'ONLINE'", WriterHostgroup)).Scan(&n)
		// The first lease file can come one heartbeat after the first route.
		return n == 1 && a.LeaseHolds(), fmt.Sprint(err, a.LogTail(5))
	})
}
