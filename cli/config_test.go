package cli

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/policy"
)

// Remora does not send its password to unverified servers. `remora config check` must report that
// before an upgrade or a restart of the servers makes it a problem.
func TestConfigCheckNamesServersThatGetNoPassword(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go askForPassword(c)
		}
	}()
	password := filepath.Join(t.TempDir(), "password")
	file := filepath.Join(t.TempDir(), "remora.yaml")
	text := strings.NewReplacer("127.0.0.1:6032", "127.0.0.1:9", `"a:3306"`, `"`+l.Addr().String()+`"`, "{user: remora}",
		"{user: remora, password: {file: "+password+"}}").Replace(exampleYAML)
	for name, content := range map[string]string{password: "secret", file: text} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	checked := cli{}.run(t, "config", "check", file)
	checked.want(t, exitUnhealthy, "Failed: "+file+" is valid, but some servers reject",
		l.Addr().String()+" refused: the connection is not encrypted", "mysql.public_keys")
	checked.want(t, exitUnhealthy, "Remora cannot use ProxySQL on this node: ", "it refused the connection",
		"proxysql.admin")
	if strings.Contains(checked.out, "OK") {
		t.Errorf("the output has two verdicts:\n%s", checked.out)
	}
	cli{}.run(t, "config", "check", file, "--json").want(t, exitUnhealthy, `"refused"`, `"ok": false`)
	cli{}.run(t, "config", "check", file, "--offline").want(t, exitOK, "OK")
}

// askForPassword acts like a MySQL server that has just started and requests the full password.
func askForPassword(c net.Conn) {
	defer func() { _ = c.Close() }()
	greeting := "\x0a8.4.0\x00\x07\x00\x00\x0012345678\x00\xff\xf7\x2d\x02\x00\xff\xdf\x15" + strings.Repeat("\x00", 10) +
		"123456789012\x00caching_sha2_password\x00"
	_, _ = c.Write(append([]byte{byte(len(greeting)), 0, 0, 0}, greeting...))
	_, _ = c.Read(make([]byte, 4096))
	_, _ = c.Write([]byte{2, 0, 0, 2, 1, 4})
	_, _ = io.Copy(io.Discard, c)
}

// The service reads the secret through its group. Only the owner can change the file, so that is
// root.
func TestANewSecretIsForRootAndTheGroupOfRemora(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	cli{}.run(t, "secret", "new", file).want(t, exitOK, "chown root:remora "+file+" && chmod 640 "+file)
}

func TestANewClusterCanBeLikeAnother(t *testing.T) {
	model := policy.Cluster{Account: "dba", Policy: policy.Default()}
	model.Policy.Durability, model.Hostgroups.RemoveConflicts = policy.SemiSync, true
	var sent api.ConfigRequest
	defaults := policy.Defaults{Mode: policy.Observe, Policy: policy.Default()}
	fleet := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			_ = json.NewDecoder(r.Body).Decode(&sent) // the comparison below fails after an error
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(api.Config{Clusters: map[string]policy.Cluster{"main": model}, Defaults: defaults})
	}))
	defer fleet.Close()
	add := []string{"cluster", "add", "shop", "--seed", "d:3306", "--like", "main", "--dry-run", "--node", fleet.URL}
	for _, hostgroups := range [][]string{{"--writer-hostgroup", "30", "--reader-hostgroup", "40"}, nil} {
		cli{}.run(t, slices.Concat(add, hostgroups)...).want(t, exitOK)
		if got := sent.Clusters["shop"]; got.Account != "dba" || got.Policy.Durability != policy.SemiSync ||
			got.Hostgroups.RemoveConflicts != (hostgroups != nil) {
			t.Errorf("with %v: %+v", hostgroups, got)
		}
		sent = api.ConfigRequest{}
	}
	defaults = policy.Defaults{} // a sidecar before the previous release
	cli{}.run(t, add...).want(t, exitError, "c39fbaf1 or older")
	if sent.Clusters != nil {
		t.Errorf("an older sidecar has got %+v", sent)
	}
}
