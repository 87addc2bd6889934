package mysql

import (
	"context"
	"hash/crc32"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// replicationRules reads what the replication account demands of replicas. A login from this host
// cannot show that: it has another address, and other TLS settings.
func (a *actor) replicationRules(ctx context.Context) (rules model.ReplicationRules) {
	rows, _ := a.session.QueryOne(ctx, "SELECT Host AS host, ssl_type AS tls, @@global.require_secure_transport AS secure "+
		"FROM mysql.user WHERE User = "+sqltext.Quote(a.cfg.ReplicationUser)+" ORDER BY 1")
	if len(rows) == 0 { // without the privilege, they stay unknown
		return rules
	}
	// A repoint adds what Remora's configuration has.
	rules.NeedsTLS = a.cfg.ReplicationTLS == "" || a.cfg.ReplicationTLS == session.TLSOff
	rules.NeedsCertificate = a.cfg.ReplicationTLSFiles.Cert == ""
	for _, row := range rows {
		rules.Hosts = crc32.Update(rules.Hosts, crc32.IEEETable, []byte(row["host"]+"\x00"))
		rules.NeedsTLS = rules.NeedsTLS && (row["tls"] != "" || row.On("secure"))
		rules.NeedsCertificate = rules.NeedsCertificate && (row["tls"] == "X509" || row["tls"] == "SPECIFIED")
	}
	return rules
}
