package proxysql

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/mysql/client"
)

// ProxySQL aborts if it has no free file descriptor for a connection to its admin port. So Remora
// tests its password on the connection that it has, and never logs in periodically.

// testedLogin is the result of the last login with a password that the credentials do not list.
type testedLogin struct {
	of      [sha256.Size]byte // the password and the credentials
	refused string
}

// LoginRefused returns the reason why ProxySQL would refuse a new session; empty: it would not, or
// it does not answer.
func (a *Admin) LoginRefused(ctx context.Context) string {
	end, err := a.begin(ctx)
	if err != nil {
		return denied(err)
	}
	defer end()
	return a.loginRefused(ctx)
}

func (a *Admin) loginRefused(ctx context.Context) string {
	rows, err := a.query(ctx, 1, statement{"read the admin accounts",
		"SELECT variable_value FROM runtime_global_variables WHERE variable_name = 'admin-admin_credentials'"})
	if err != nil || len(rows) != 1 {
		return a.testedLogin.refused
	}
	user, password := a.login()
	if slices.Contains(strings.Split(rows[0][0], ";"), user+":"+password) {
		a.testedLogin = testedLogin{}
		return ""
	}
	// The list may have a hash of the password.
	if of := sha256.Sum256(fmt.Appendf(nil, "%q%q%q", user, password, rows[0][0])); of != a.testedLogin.of {
		conn, err := a.dial(ctx)
		if err == nil {
			conn.Close()
			a.testedLogin = testedLogin{of: of}
		} else if client.ErrorNumber(err) != 0 {
			a.testedLogin = testedLogin{of: of, refused: a.explain("connect", err).Error()}
		}
	}
	return a.testedLogin.refused
}

// login returns the account for the next connection.
func (a *Admin) login() (user, password string) {
	if a.cfg.LatestLogin != nil {
		return a.cfg.LatestLogin()
	}
	return a.cfg.User, a.cfg.Password
}
