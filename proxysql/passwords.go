package proxysql

import (
	"context"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"github.com/remora-ha/remora/doctor"
)

// readPasswords leaves out the users with a second password, with which a login may work.
var readPasswords = fmt.Sprintf("SELECT username, HEX(password) FROM runtime_mysql_users WHERE active = 1 AND backend = 1 "+
	"AND attributes NOT LIKE '%%additional_password%%' ORDER BY username LIMIT %d", doctor.MaxSetupUsers)

// passwordsValidFor lets the tests of many servers share one reading.
const passwordsValidFor = 2 * time.Second

// lastPasswords is the last result of [Admin.Passwords].
type lastPasswords struct {
	mu     sync.Mutex
	at     time.Time
	byUser map[string]string
}

// Passwords returns, by user, the password or its hash with which ProxySQL logs in to the servers.
// They must not leave this process, and the caller must not change the map.
func (a *Admin) Passwords(ctx context.Context) (map[string]string, error) {
	last := &a.passwords
	last.mu.Lock()
	byUser, at := last.byUser, last.at
	last.mu.Unlock()
	if time.Since(at) < passwordsValidFor {
		return byUser, nil
	}
	end, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	// An interrupted query would close the connection, which the next route needs.
	rows, err := a.query(context.WithoutCancel(ctx), 2, statement{"read passwords", readPasswords})
	if end(); err != nil {
		return nil, err
	}
	byUser = make(map[string]string, len(rows))
	for _, r := range rows {
		password, _ := hex.DecodeString(r[1]) // SQLite has encoded it
		byUser[r[0]] = string(password)
	}
	last.mu.Lock()
	defer last.mu.Unlock()
	last.byUser, last.at = byUser, time.Now()
	return byUser, nil
}
