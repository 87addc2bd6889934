package mysql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/login"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// password is what a server stores about the password of one account.
type password struct {
	user    string
	expires time.Time // zero: never
	// isLimited is true if the server locks the account after some wrong passwords.
	isLimited bool
	// isRationed is true if the server allows it only some logins or queries in an hour.
	isRationed bool
	version    string // changes with the account
}

// passwords reads those of Remora's accounts; nil without the privilege.
func (a *actor) passwords(ctx context.Context) (list []password) {
	users := sqltext.Quote(a.cfg.User) + ", " + sqltext.Quote(cmp.Or(a.cfg.ReplicationUser, a.cfg.User))
	rows, _ := a.session.QueryOne(ctx, fmt.Sprintf(a.session.Dialect.Texts().Passwords, users))
	for _, row := range rows {
		p := password{user: strings.Clone(row["name"]), isLimited: row.Integer("most") > 0,
			isRationed: row.Integer("hourly") > 0, version: strings.Clone(row["version"])}
		if at := row.Integer("expires"); at > 0 {
			p.expires = time.Unix(int64(at), 0).UTC()
		}
		list = append(list, p)
	}
	return list
}

// accountRefusal is the last refused login of the replication account on a server.
type accountRefusal struct {
	tried             [sha256.Size]byte // identifies the password and the account
	refused, untested string
}

// testReplicationAccount is [actor.replicationLogIn] that neither gets the account locked nor uses
// up its logins. If the server limits it, only the leader tries it, and only once for each password
// and version of the account.
func (a *actor) testReplicationAccount(ctx context.Context, passwords []password, mayFail bool) (refused,
	untested string) {
	own := xslices.Filter(passwords, func(p password) bool {
		return p.user == a.cfg.ReplicationUser && (p.isLimited || p.isRationed)
	})
	if len(own) == 0 {
		refused, untested, _ = a.replicationLogIn(ctx)
		return refused, untested
	}
	if !mayFail {
		return "", "the server limits the logins, so only the leader tests the account"
	}
	tried := sha256.Sum256(fmt.Append(nil, a.cfg.ReplicationPassword, own))
	if last, ok := a.refusals.Load(a.addr); ok && last.(accountRefusal).tried == tried {
		return last.(accountRefusal).refused, last.(accountRefusal).untested
	}
	refused, untested, isWrongPassword := a.replicationLogIn(ctx)
	hasLoggedIn := refused+untested == ""
	if isWrongPassword || (hasLoggedIn && slices.ContainsFunc(own, func(p password) bool { return p.isRationed })) {
		a.refusals.Store(a.addr, accountRefusal{tried, refused, untested})
	}
	return refused, untested
}

// runPreflight checks what the steps of a failover need on this server, apart from the logins.
func (a *actor) runPreflight(ctx context.Context, began time.Time, passwords []password,
	proxyUsers map[string]string) model.Preflight {
	found := model.Preflight{At: began, Expiries: expiries(a.cfg.TLS), Rights: a.rights(ctx),
		Appliers: a.countAppliers(ctx), Replication: a.replicationRules(ctx)}
	obstacle := func(no *model.Refusal) { found.Obstacles = append(found.Obstacles, *no) }
	r, err := a.readForPromotion(ctx)
	if err != nil {
		obstacle(model.RefuseServer(a.addr, "preflight", "a new session cannot read the status of %s: %s",
			a.addr, topology.ErrorText(cause(err))).Advising("see `remora doctor`"))
		return found
	}
	if !r.State.Writable() {
		found.Clients, found.HasReadClients = a.readClients(ctx, proxyUsers)
	}
	if err := a.tryQueries(ctx, r); err != nil {
		obstacle(model.RefuseServer(a.addr, "preflight", "a query that a promotion needs fails on %s: %s",
			a.addr, topology.ErrorText(err)).Advising("fix the cause of the error"))
		return found
	}
	if grants, err := a.session.QueryOne(ctx, "SHOW GRANTS"); err == nil {
		found.GainsMostByRelaxing = r.IsMariaDB() && found.Appliers == 1 && accounts.ParseGrants(grants).Has("SUPER")
		if lacks := accounts.ParseGrants(grants).Lacking(accounts.BasicPrivileges(r)); len(lacks) > 0 {
			obstacle(model.RefuseServer(a.addr, "preflight", "Remora's account lacks %s on %s", phrase.List(lacks), a.addr).
				Advising("grant the privileges that `remora doctor` lists"))
		}
	}
	if err := session.CheckAccount(r.IsMariaDB(), a.cfg.ReplicationUser, a.cfg.ReplicationPassword); err != nil {
		obstacle(&model.Refusal{Rule: "preflight", Subject: a.addr,
			Message: fmt.Sprintf("Remora cannot give %s its replication account: %v", a.addr, err),
			Remedy:  "give the account a shorter value, write it into the configuration, and run `remora config reload` on each node"})
	}
	c := r.DefaultChannel()
	if _, err := a.startStatement(ctx, r, ""); err != nil && c != nil {
		obstacle(model.RefuseServer(a.addr, "preflight", "%s has not stored its replication account, and Remora cannot set one",
			a.addr).
			Advising("store the account with CHANGE REPLICATION SOURCE, or set mysql.replication_user and add the server to the " +
				"cluster's `seeds`"))
	}
	for _, p := range passwords {
		if !p.expires.IsZero() {
			found.Expiries = append(found.Expiries, model.Expiry{Subject: "the password of " + p.user, At: p.expires})
		}
	}
	status, _ := a.session.QueryOne(ctx, "SHOW STATUS LIKE 'Ssl_server_not_after'")
	if end := certificateEnd(status); !end.IsZero() {
		found.Expiries = append(found.Expiries, model.Expiry{Subject: "the certificate of " + string(a.addr), At: end})
		if end.Before(began) && (a.cfg.ReplicationTLS == session.TLSVerify || (c != nil && c.TLS.Verify)) {
			obstacle(model.RefuseServer(a.addr, "preflight", "replicas could not connect to %s, because its certificate has expired",
				a.addr).Advising("renew the certificate"))
		}
	}
	return found
}

// tryQueries sends the queries with which the steps find what delays them. It returns the
// errors that would fail a step: the steps can do without an answer that the server refuses, except
// for the process list.
func (a *actor) tryQueries(ctx context.Context, r *dialect.Reading) error {
	if _, err := a.tableTests(ctx); err != nil {
		return err
	}
	if _, err := a.readAll(ctx, nil); err != nil {
		return err
	}
	if _, err := a.processes(ctx, a.session); err != nil {
		return err
	}
	queries := []string{openTransactions, a.session.Dialect.Texts().Sessions,
		fmt.Sprintf(dialect.LockOwners, a.session.ID)}
	if c := r.DefaultChannel(); c != nil && !c.GTID {
		queries = append(queries, a.session.Dialect.Texts().BinlogEnd, "SHOW BINARY LOGS")
	}
	for _, query := range queries {
		if _, err := a.ask(ctx, query); err != nil && client.ErrorNumber(err) == 0 {
			return err
		}
	}
	return nil
}

// rightsOfUsers leaves out salted passwords, which differ if an account was created on each server.
const rightsOfUsers = "SELECT name, BIT_XOR(sum) & 65535 AS sum FROM (SELECT User AS name, CRC32(CONCAT(HEX(Host)," +
	" IF(plugin = 'mysql_native_password', HEX(authentication_string), ''), HEX(Insert_priv), HEX(Update_priv)," +
	" HEX(Delete_priv))) AS sum FROM mysql.user" +
	" UNION ALL SELECT User, CRC32(CONCAT(HEX(Host), HEX(Db), Insert_priv, Update_priv, Delete_priv)) FROM mysql.db" +
	" UNION ALL SELECT User, CRC32(CONCAT(HEX(Host), HEX(Db), HEX(Table_name), Table_priv + 0)) FROM mysql.tables_priv" +
	") a GROUP BY name"

// rights returns [model.Rehearsed.Rights]; nil without the privilege, or with too many users.
func (a *actor) rights(ctx context.Context) map[string]uint16 {
	rows, err := a.session.QueryOne(ctx, fmt.Sprintf("%s LIMIT %d", rightsOfUsers, accountLimit+1))
	if err != nil || len(rows) > accountLimit {
		return nil
	}
	sums := make(map[string]uint16, len(rows))
	for _, row := range rows {
		sums[strings.Clone(row["name"])] = uint16(row.Integer("sum"))
	}
	return sums
}

// certificateEnd reads the status variable Ssl_server_not_after; zero without a certificate.
func certificateEnd(status sqltext.Result) time.Time {
	end, _ := time.Parse("Jan _2 15:04:05 2006 MST", status.Pairs()["ssl_server_not_after"])
	return end
}

// expiries returns the ends of the files that a connection needs. A file of authorities is usable
// as long as one of them is.
func expiries(t session.TLS) (list []model.Expiry) {
	for _, file := range []struct{ key, name string }{{"ca", t.CA}, {"cert", t.Cert}} {
		var ends []time.Time
		text, _ := login.ReadPEM(file.name) // the login reports an unreadable file
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
				ends = append(ends, cert.NotAfter)
			}
		}
		if len(ends) == 0 || t.Mode == session.TLSOff {
			continue
		}
		end := ends[0]
		if file.key == "ca" {
			end = slices.MaxFunc(ends, time.Time.Compare)
		}
		list = append(list, model.Expiry{Subject: "the certificate in mysql.tls." + file.key, At: end})
	}
	return list
}

// countAppliers returns how many threads apply transactions; 0 if that cannot be read.
func (a *actor) countAppliers(ctx context.Context) int {
	res, _ := a.session.QueryOne(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN"+
		" ('replica_parallel_workers', 'slave_parallel_workers', 'slave_parallel_threads')")
	if len(res) == 0 {
		return 0
	}
	return max(1, res.First().Integer("Value"))
}
