package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// backupAccounts lists the users with the privileges of a physical backup, whose session is idle
// while it copies files. An account that can do little else exists only for that.
const backupAccounts = "SELECT User AS name, MAX(Insert_priv = 'N' AND Repl_slave_priv = 'N') AS only_backups FROM mysql.user " +
	"WHERE Reload_priv = 'Y' AND Lock_tables_priv = 'Y' GROUP BY User"

const (
	// longWork is the age from which a statement or a transaction is more than a passing query.
	longWork = 2 * time.Second
	// maxClients limits the clients in one preflight.
	maxClients = 20
)

// clientEvidence is what shows who uses a server.
type clientEvidence struct {
	processes, transactions, backupAccounts sqltext.Result
	// proxyUsers has a key for each user of the proxy.
	proxyUsers map[string]string
	// own and replication are Remora's accounts.
	own, replication string
}

// readClients returns [model.Preflight.Clients].
func (a *actor) readClients(ctx context.Context, proxyUsers map[string]string) (_ []model.ServerClient, ok bool) {
	processes, err := a.processes(ctx, a.session)
	if err != nil {
		return nil, false
	}
	transactions, err := a.session.QueryOne(ctx, openTransactions)
	if err != nil {
		return nil, false
	}
	backups, _ := a.session.QueryOne(ctx, backupAccounts) // without SELECT there, only running statements show a backup
	e := clientEvidence{processes: processes, transactions: transactions, backupAccounts: backups, proxyUsers: proxyUsers,
		own: a.cfg.User, replication: a.cfg.ReplicationUser}
	return e.clients(), true
}

// clients leaves out what a stop does not harm: monitors, which use no database of an application,
// and the idle connections in the pools of the proxies. Those who work come first.
func (e *clientEvidence) clients() []model.ServerClient {
	var working, others []model.ServerClient
	named := map[string]bool{}
	add := func(list *[]model.ServerClient, key string, c model.ServerClient) {
		if key += strconv.FormatBool(c.IsWorking); !named[key] {
			named[key], *list = true, append(*list, c)
		}
	}
	for _, p := range lockHolders(e.processes, e.transactions, e.own) {
		c := model.ServerClient{Description: p.String(), IsWorking: e.isWorking(p)}
		if c.IsWorking {
			add(&working, p.user+"@"+withoutPort(p.host), c)
		} else if e.mayWork(p) {
			add(&others, p.user+"@"+withoutPort(p.host), c)
		}
	}
	for _, line := range e.processes {
		if user := line["User"]; strings.HasPrefix(line["Command"], "Binlog Dump") && user != e.replication && user != e.own {
			key := user + "@" + withoutPort(line["Host"])
			add(&others, key, model.ServerClient{Description: fmt.Sprintf("%s, which reads the binary log", key)})
		}
	}
	all := slices.Concat(working, others)
	return all[:min(len(all), maxClients)]
}

// isWorking reports whether a session is in the middle of something. The short statements of an
// application never end, but those of another account belong to a job, such as a dump.
func (e *clientEvidence) isWorking(p process) bool {
	_, isApplication := e.proxyUsers[p.user]
	hasLongStatement := p.command != "Sleep" && p.age >= longWork
	hasLongTransaction := slices.ContainsFunc(e.transactions, func(t sqltext.Row) bool {
		return uint64(t.Integer("id")) == p.id && time.Duration(t.Integer("age"))*time.Second >= longWork
	})
	isBackup := slices.ContainsFunc(e.backupAccounts, func(x sqltext.Row) bool {
		return x["name"] == p.user && x.On("only_backups")
	})
	isBusy := p.open || (!slices.Contains(systemDatabases, p.database) && p.age < longWork)
	isJob := isBackup || (isBusy && !isApplication)
	return hasLongTransaction || hasLongStatement || isJob
}

// mayWork reports whether somebody would miss a session that does not work now.
func (e *clientEvidence) mayWork(p process) bool {
	_, isApplication := e.proxyUsers[p.user]
	isSidecarHost := slices.ContainsFunc(e.processes, func(line sqltext.Row) bool {
		return line["User"] == e.own && withoutPort(line["Host"]) == withoutPort(p.host)
	})
	if isApplication {
		return !isSidecarHost // the reports of the proxies say more about their connections
	}
	return !slices.Contains(systemDatabases, p.database) ||
		slices.ContainsFunc(e.backupAccounts, func(x sqltext.Row) bool { return x["name"] == p.user })
}
