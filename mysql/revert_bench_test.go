package mysql

import (
	"log/slog"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
)

// BenchmarkRevert reverts one UPDATE of 150,000 rows, with the proof and the reset of the logs.
func BenchmarkRevert(b *testing.B) {
	ctx := b.Context()
	check := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	server, err := lab.ForTest(b, lab.Options{}).Server(ctx, lab.ServerOptions{Name: "old", Writable: true})
	check(err)
	check(server.Exec(ctx, "CREATE DATABASE lab", "CREATE TABLE lab.digits (n INT PRIMARY KEY)",
		"INSERT INTO lab.digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)",
		"CREATE TABLE lab.many (id INT AUTO_INCREMENT PRIMARY KEY, n INT, note VARCHAR(100))",
		"INSERT INTO lab.many (n, note) SELECT a.n, REPEAT(b.n, 32) FROM lab.digits a, lab.digits b, lab.digits c, lab.digits d,"+
			" lab.digits e, lab.digits f LIMIT 150000"))
	sv := NewServers(testConfig().Complete(), slog.New(slog.DiscardHandler))
	defer sv.Close()
	var updating time.Duration
	for b.Loop() {
		b.StopTimer()
		check(server.SetWritable(ctx, true))
		base := sv.Examine(ctx, addr(server)).State.Executed
		began := time.Now()
		check(server.Exec(ctx, "UPDATE lab.many SET n = n + 1"))
		updating += time.Since(began)
		check(server.SetWritable(ctx, false))
		extra := sv.Examine(ctx, addr(server)).State.Executed.SubtractCertain(base)
		b.StartTimer()
		done, err := sv.Revert(ctx, RevertRequest{Server: addr(server), Set: extra})
		if err != nil || done.Rows != 150_000 {
			b.Fatalf("%+v: %v", done, err)
		}
	}
	b.ReportMetric(float64(updating)/float64(b.N), "ns/UPDATE")
}
