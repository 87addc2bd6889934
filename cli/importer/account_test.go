package importer

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/remora-ha/remora/cli/setup"
)

func TestTheImportLogsInWithThePasswordThatOrchestratorUses(t *testing.T) {
	for _, c := range []struct{ password, credentials, want, variable string }{
		{password: "hunter2 ", want: "hunter2 ", variable: passwordVariable},
		{password: "$ORC", want: "$ORC", variable: passwordVariable},
		{password: "${ORC}", want: "hunter2", variable: "ORC"},
		{password: "a${ORC}b", want: "hunter2", variable: "ORC"},
		{password: "${UNSET}", variable: "UNSET"},
		{password: "a${hunter2!}", variable: passwordVariable},
		{credentials: "[client]\nuser=orc\npassword=${ORC}", want: "hunter2", variable: "ORC"},
		{credentials: "\ufeff[Client]\r\nUser = \"orc\"\r\npassword=old\r\npassword = hunter2 # new\r\n", want: "hunter2",
			variable: passwordVariable},
		{credentials: "[client]\npassword=\"[hunter2\\\"#\" ; new\nuser=orc\n[mysql]\npassword=other", want: `[hunter2"#`,
			variable: passwordVariable},
		{credentials: "[client]\nuser=orc\npassword='hunter2\xfc'", want: "hunter2\xfc", variable: passwordVariable},
	} {
		var login setup.Account
		o := Options{Seeds: []string{"db1"},
			Getenv:   func(name string) string { return map[string]string{"ORC": "hunter2"}[name] },
			ReadFile: func(string) ([]byte, error) { return []byte(c.credentials), nil },
			Discover: func(s setup.Source) (*setup.Cluster, error) {
				login = s.Login
				return nil, errors.New("access denied")
			}}
		text, _ := json.Marshal(map[string]string{userKey: "orc", passwordKey: c.password, credentialsKey: "/my.cnf"})
		res, err := Convert("o.json", append([]byte("\ufeff"), text...), o)
		printed, _ := json.Marshal(res)
		if err != nil || login.Password != c.want || !strings.Contains(string(res.YAML), "env: "+c.variable+"\n") ||
			strings.Contains(string(printed)+string(res.YAML), "hunter2") {
			t.Errorf("%+v: logged in with %+v, %v\n%s\n%s", c, login, err, printed, res.YAML)
		}
		if isUnset := strings.Contains(string(printed), "which is not set here"); isUnset != (login.User != "orc") {
			t.Errorf("%+v: logged in with %+v\n%s", c, login, printed)
		}
	}
}
