package applications

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// orchestrator is ProxySQL's fork, as one node. It polls each second, and changes the proxy itself.
type orchestrator struct {
	*Peer
	startedAt time.Time
}

// orchestratorWarmUp is how long it starts no recovery after its start.
const orchestratorWarmUp = 5 * time.Second

// StartOrchestrator starts it with its servers. The settings replace those of its configuration.
func StartOrchestrator(ctx context.Context, l *lab.Lab, opts PeerOptions, settings ...map[string]any) (*Peer, error) {
	p, err := newPeer(ctx, l, opts)
	if err != nil {
		return nil, err
	}
	o := &orchestrator{Peer: p, startedAt: time.Now()}
	p.tool = o
	values := o.config(l.Dir(), opts.Servers.Server.Flavor)
	for _, more := range settings {
		maps.Copy(values, more)
	}
	config := filepath.Join(l.Dir(), "orchestrator.json")
	text, err := json.Marshal(values)
	if err := errors.Join(err, os.WriteFile(config, text, 0o600)); err != nil {
		return nil, err
	}
	_, err = l.Process(ctx, lab.ProcessOptions{Name: "orchestrator", Path: opts.Program, Host: p.Node,
		Args: []string{"--config", config, "http"}, Ready: func(ctx context.Context) (bool, string) {
			err := o.ask(ctx, "discover/"+pathOf(p.db.Primary()))
			return err == nil, fmt.Sprint(err)
		}})
	if err != nil {
		return nil, err
	}
	return p, p.CaughtUp(ctx)
}

func (o *orchestrator) config(dir string, flavor lab.Flavor) map[string]any {
	return map[string]any{
		"ListenAddress": o.api, "BackendDB": "sqlite", "SQLite3DataFile": filepath.Join(dir, "orchestrator.sqlite3"),
		"Debug": false, "MySQLTopologyUseMixedTLS": false, "UseSuperReadOnly": flavor == lab.MySQL,
		"MySQLTopologyUser": lab.RootUser.Name, "MySQLTopologyPassword": lab.RootUser.Password,
		"ReplicationCredentialsQuery": fmt.Sprintf("SELECT '%s', '%s'", lab.ReplUser.Name, lab.ReplUser.Password),
		"HostnameResolveMethod":       "none", "MySQLHostnameResolveMethod": "", "DiscoverByShowSlaveHosts": true,

		"InstancePollSeconds": 1, "MySQLConnectTimeoutSeconds": 1, "MySQLDiscoveryReadTimeoutSeconds": 1,
		"MySQLTopologyReadTimeoutSeconds": 3, "RecoveryPeriodBlockSeconds": 1, "RecoverMasterClusterFilters": []string{"*"},
		"ApplyMySQLPromotionAfterMasterFailover": true, "DelayMasterPromotionIfSQLThreadNotUpToDate": true,
		"InstanceBulkOperationsWaitTimeoutSeconds": 120,

		"ProxySQLAdminAddress": "127.0.0.1", "ProxySQLAdminPort": portOf(o.proxy.AdminAddr),
		"ProxySQLAdminUser": lab.AdminUser.Name, "ProxySQLAdminPassword": lab.AdminUser.Password,
		"ProxySQLWriterHostgroup": fleet.WriterHostgroup, "ProxySQLReaderHostgroup": fleet.ReaderHostgroup,
		"PreGracefulTakeoverProcesses": []string{o.pauseHook},
	}
}

// ask sends a request, and returns an error if orchestrator rejects it.
func (o *orchestrator) ask(ctx context.Context, path string) error {
	_, err := o.request(ctx, path, "", "")
	return err
}

// knowsRoles also ends what a failover has left, as an operator would.
func (o *orchestrator) knowsRoles(ctx context.Context, primary *lab.Server) error {
	if time.Since(o.startedAt) < orchestratorWarmUp {
		return errors.New("it has just started")
	}
	for _, s := range o.db.Servers {
		var seen struct {
			IsLastCheckValid, IsDowntimed, ReadOnly               bool
			ReplicationSQLThreadRuning, ReplicationIOThreadRuning bool
			MasterKey                                             struct{ Port int }
		}
		text, err := o.request(ctx, "instance/"+pathOf(s), "", "")
		if err != nil {
			return errors.Join(err, o.ask(ctx, "discover/"+pathOf(s)))
		}
		if err := json.Unmarshal(text, &seen); err != nil {
			return err
		}
		if seen.IsDowntimed {
			return errors.Join(errors.New("a downtime"), o.ask(ctx, "end-downtime/"+pathOf(s)))
		}
		follows := seen.ReplicationSQLThreadRuning && seen.ReplicationIOThreadRuning && seen.MasterKey.Port == primary.Port
		if !seen.IsLastCheckValid || follows != (s != primary) || seen.ReadOnly != follows {
			return errors.Join(fmt.Errorf("it sees %s as %+v", s.Addr, seen), o.ask(ctx, "discover/"+pathOf(s)))
		}
	}
	return o.ask(ctx, "ack-all-recoveries?comment=next")
}

func (o *orchestrator) switchOver(ctx context.Context, from *lab.Server) (time.Duration, error) {
	began := time.Now()
	err := o.ask(ctx, "graceful-master-takeover-auto/"+pathOf(from))
	return time.Since(began), err
}
