package session

import "fmt"

// The longest values of a replication account, in bytes. A login accepts longer passwords, but the
// statement that sets the source of a replica does not.
const (
	mysqlUser, mysqlPassword     = 96, 32
	mariadbUser, mariadbPassword = 384, 96
)

// CheckAccount returns an error if a replica would refuse a replication account. The limits of
// MariaDB are the higher ones.
func CheckAccount(isMariaDB bool, user, password string) error {
	product, mostUser, mostPassword := "MySQL", mysqlUser, mysqlPassword
	if isMariaDB {
		product, mostUser, mostPassword = "MariaDB", mariadbUser, mariadbPassword
	}
	switch {
	case len(user) > mostUser:
		return fmt.Errorf("the replication user has %d bytes, but %s accepts at most %d", len(user), product, mostUser)
	case len(password) > mostPassword:
		return fmt.Errorf("the replication password has %d bytes, but %s accepts at most %d", len(password), product,
			mostPassword)
	}
	return nil
}
