package proxysql

import (
	"strings"
	"testing"
)

func TestEachLimitForNewClientsIsNamed(t *testing.T) {
	for _, c := range []struct {
		crowd
		want string
	}{
		{crowd{clients: 2047, pooled: 500, maxClients: 2048, maxFiles: 65536}, ""},
		{crowd{clients: 5000}, ""},
		{crowd{clients: 2048, maxClients: 2048, maxFiles: 65536}, "mysql-max_connections is 2048"},
		{crowd{clients: 700, pooled: 250, maxClients: 2048, maxFiles: 1024}, "only 1024 files"},
		{crowd{clients: 10, maxClients: 2048, fullUser: "app"}, `"app"`},
	} {
		if got := c.limit(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c.crowd, got)
		}
	}
}
