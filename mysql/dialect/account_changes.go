package dialect

import "github.com/remora-ha/remora/mysql/sqltext"

// accountStatus names the counters of [accountChanges]. They include replicated statements.
const accountStatus = "'Com_alter_user','Com_create_user','Com_rename_user','Com_grant','Com_set_password',"

func accountChanges(status sqltext.Row) (sum int) {
	for _, name := range []string{"com_alter_user", "com_create_user", "com_rename_user", "com_grant", "com_set_password"} {
		sum += status.Integer(name)
	}
	return sum
}
