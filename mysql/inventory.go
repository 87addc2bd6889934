package mysql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Login is an account that an operator lends for one request.
type Login struct{ User, Password string }

// withLogin returns an executor that logs in with another account. The caller must close it.
func (s *Servers) withLogin(login Login) *Servers {
	cfg := *s.cfg.Current()
	// Errors hide both passwords of a configuration.
	cfg.User, cfg.Password, cfg.ReplicationUser, cfg.ReplicationPassword = login.User, login.Password, "", cfg.Password
	other := NewServers(&cfg, s.log)
	other.Confirm = s.Confirm
	return other
}

// Inventory is [Servers.ExamineDonor] with all variables and the contents of the server. It uses
// Remora's own account if login is nil.
func (s *Servers) Inventory(ctx context.Context, addr topology.Addr, login *Login) doctor.Server {
	if login != nil {
		s = s.withLogin(*login)
		defer s.Close()
	}
	found := s.ExamineDonor(ctx, addr)
	if found.Error != "" {
		return found
	}
	if err := s.as(ctx, opExamine, addr, func(ctx context.Context, a *actor) error {
		return (&examiner{actor: a, found: &found}).inventory(ctx)
	}); err != nil {
		found.State, found.Error = nil, topology.ErrorText(err)
	}
	return found
}

// These limit the objects that one check of an upgrade names, and the bytes of a name.
const (
	maxSamples      = 10
	maxSampleLength = 200
)

func (e *examiner) inventory(ctx context.Context) (failure error) {
	read := func(query string) sqltext.Result {
		res, err := e.session.QueryOne(ctx, e.session.Limited(ctx, query))
		failure = cmp.Or(failure, e.fail(sqltext.Plain("%s", query), err))
		return res
	}
	x := doctor.Inventory{SeesAll: accounts.ParseGrants(read("SHOW GRANTS")).Has("SELECT"), Plugins: map[string]string{},
		Heartbeats: map[string][]doctor.Heartbeat{}, Samples: map[string][]string{}}
	e.found.Variables = read("SHOW GLOBAL VARIABLES").Pairs()
	for _, row := range read("SELECT TABLE_SCHEMA AS name, ENGINE AS engine, SUM(DATA_LENGTH + INDEX_LENGTH) AS size" +
		" FROM information_schema.TABLES WHERE " + doctor.OfApplications + " GROUP BY 1, 2 UNION ALL" +
		" SELECT DISTINCT ROUTINE_SCHEMA, NULL, 0 FROM information_schema.ROUTINES" +
		" WHERE ROUTINE_SCHEMA NOT IN ('mysql', 'sys')") {
		size, _ := strconv.ParseUint(row["size"], 10, 64) // NULL for views
		x.Databases, x.Bytes = append(x.Databases, row["name"]), x.Bytes+size
		if row["engine"] != "" {
			x.Engines = append(x.Engines, row["engine"])
		}
	}
	x.Databases, x.Engines = slices.Compact(slices.Sorted(slices.Values(x.Databases))),
		slices.Compact(slices.Sorted(slices.Values(x.Engines)))
	for _, row := range read("SELECT PLUGIN_NAME AS name, PLUGIN_LIBRARY AS file FROM information_schema.PLUGINS" +
		" WHERE PLUGIN_STATUS = 'ACTIVE'") {
		x.Plugins[row["name"]] = row["file"]
	}
	failure = cmp.Or(failure, e.heartbeats(ctx, &x))
	e.optionalInventory(ctx, &x)
	e.found.Inventory = x
	return cmp.Or(failure, ctx.Err())
}

// heartbeats reads the heartbeat table, unless the server refuses that.
func (e *examiner) heartbeats(ctx context.Context, x *doctor.Inventory) error {
	query := sqltext.Plain("SELECT cluster, sequence, epoch, written FROM %s WHERE sequence <= %d"+
		" ORDER BY cluster, sequence, epoch LIMIT 10000", heartbeatTable, uint64(highestStart))
	rows, err := e.session.QueryOne(ctx, query.SQL)
	if client.ErrorNumber(err) != 0 {
		return nil
	}
	for _, row := range rows {
		h := doctor.Heartbeat{Epoch: row["epoch"], Written: row["written"]}
		h.Sequence, _ = strconv.ParseUint(row["sequence"], 10, 64)
		x.Heartbeats[row["cluster"]] = append(x.Heartbeats[row["cluster"]], h)
	}
	return e.fail(query, err)
}

// optionalInventory reads the parts whose tables may be missing, or need further privileges.
func (e *examiner) optionalInventory(ctx context.Context, x *doctor.Inventory) {
	configured, files := configuredOnMySQL, "INNODB_TABLESPACES"
	if e.found.State.Flavor == "mariadb" {
		files = "INNODB_SYS_TABLESPACES"
		configured = "SELECT VARIABLE_NAME AS name FROM information_schema.SYSTEM_VARIABLES" +
			" WHERE GLOBAL_VALUE_ORIGIN IN ('CONFIG', 'COMMAND-LINE')"
	}
	// The statistics of tables can be much too low.
	rows, _ := e.session.QueryOne(ctx, "SELECT SUM(FILE_SIZE) AS size FROM information_schema."+files)
	size, _ := strconv.ParseUint(rows.First()["size"], 10, 64)
	x.Bytes = max(x.Bytes, size)
	rows, _ = e.session.QueryOne(ctx, configured)
	for _, row := range rows {
		x.Configured = append(x.Configured, strings.ToLower(row["name"]))
	}
	for _, check := range doctor.UpgradeChecks {
		if check.Query == "" || check.Product != e.found.State.Flavor {
			continue
		}
		if rows, err := e.session.QueryOne(ctx, check.Query); err == nil {
			x.Samples[check.Name] = nil
			for _, row := range rows[:min(len(rows), maxSamples)] {
				name := phrase.Clip(row.Get("name", "data"), maxSampleLength)
				x.Samples[check.Name] = append(x.Samples[check.Name], strconv.QuoteToASCII(name))
			}
		}
	}
}

// CreateAccount creates Remora's own account on a server that will get a copy. So no
// later step needs the login. The copy replaces this account. `name` is the account on the primary,
// such as 'remora'@'%'. No statement is written to the binary log.
func (s *Servers) CreateAccount(ctx context.Context, addr topology.Addr, login Login, name string) error {
	password, other := s.cfg.Current().Password, s.withLogin(login)
	defer other.Close()
	return other.as(ctx, "create_account", addr, func(ctx context.Context, a *actor) error {
		r, err := a.read(ctx)
		if err != nil {
			return err
		}
		if !a.mayReceivePasswords() {
			return a.failed("%w", errPasswordNeeded)
		}
		if !strings.HasPrefix(name, sqltext.Quote(s.cfg.Current().User)+"@") {
			return a.failed("the primary calls Remora's account %.100s", name)
		}
		var create sqltext.Builder
		create.Add("CREATE USER %s", name)
		create.Secret(" IDENTIFIED BY ", password)
		allow, forbid := r.AdminWrites()
		list := []sqltext.Statement{sqltext.Plain("SET SESSION sql_log_bin=0"), allow, sqltext.Plain("DROP USER IF EXISTS %s", name),
			create.Statement(), sqltext.Plain("GRANT %s ON *.* TO %s", strings.Join(accounts.CopyPrivileges(r), ", "), name)}
		for _, statement := range list {
			if err = a.do(ctx, statement); err != nil {
				break
			}
		}
		if forbid.SQL != "" {
			err = errors.Join(err, a.doSeparately(ctx, forbid))
		}
		return err
	})
}
