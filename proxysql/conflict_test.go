package proxysql

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/lab"
)

func TestRowInMemoryAndRuntimeIsOneConflict(t *testing.T) {
	row := claim{table: "mysql_replication_hostgroups", writer: 10, reader: 20}
	got := conflict([]claim{row, row}, Hostgroups{Writer: 10, Reader: 20}, clustering{})
	if strings.Count(got, "has a row") != 1 {
		t.Error(got)
	}
}

// On a follower of ProxySQL 4.0, admin-read_only is false. A relay gives the answer that differs.
func TestAFollowerOfProxySQLClusterIsAConflict(t *testing.T) {
	t.Parallel()
	const question, answer = "@@global.read_only", "1 AS is_a_follower" // of the same length
	p := startProxy(t, true)
	follower := fakeserver.Serve(t, func(client net.Conn, _ <-chan struct{}) {
		server, err := net.Dial("tcp", p.AdminAddr)
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server) }()
		buffer := make([]byte, 1<<16)
		for err == nil {
			var n int
			n, err = client.Read(buffer)
			_, _ = server.Write(bytes.ReplaceAll(buffer[:n], []byte(question), []byte(answer)))
		}
	})
	b := newBench(t, p)
	b.admin.cfg.Addr = string(follower)
	_, err := b.admin.Apply(within(t), route(5, "db1:3306", topology.Open), tens)
	wantErr(t, err, ErrConflict)
}

func TestABlueGreenDeploymentClaimsFourHostgroups(t *testing.T) {
	const blueGreen = "mysql_aws_rds_bgd_hostgroups"
	const groups = " (writer_hostgroup, reader_hostgroup, green_writer_hostgroup, green_reader_hostgroup)"
	onProxies(t, func(t *testing.T, b *bench) {
		r := route(5, "db1:3306", topology.Open)
		sqlExec(t, b.Proxy, "CREATE TABLE IF NOT EXISTS "+blueGreen+groups, // 3.0.10 and later have it
			"INSERT INTO "+blueGreen+groups+" VALUES (30, 31, 32, 11)")
		if got := b.status(t, r).Conflict; !strings.Contains(got, blueGreen) {
			t.Errorf("with a green hostgroup: %q", got)
		}
		if b.Kind() != lab.StandIn {
			return
		}
		// ProxySQL creates such a row when it discovers a deployment.
		sqlExec(t, b.Proxy, "DELETE FROM "+blueGreen, "CREATE TABLE runtime_"+blueGreen+groups,
			"INSERT INTO runtime_"+blueGreen+" VALUES (10, 31, NULL, NULL)")
		b = newBench(t, b.Proxy)
		if got := b.status(t, r).Conflict; !strings.Contains(got, blueGreen) {
			t.Errorf("without green hostgroups: %q", got)
		}
		found := ofProxy(b.examine(t), "proxy_conflict")
		if found == nil || !strings.Contains(found.Message, "hostgroups 10, 31, which") {
			t.Errorf("%+v", found)
		}
	})
}
