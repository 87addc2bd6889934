package lab

import (
	"errors"
	"testing"
)

func TestAPoolLendsOnlyServersThatAreAsNew(t *testing.T) {
	var pool Pool
	defer func() { Must(t, pool.Close()) }()
	ctx := t.Context()
	run := func(statements ...string) func(*Server) error {
		return func(s *Server) error { return s.Exec(ctx, statements...) }
	}
	for _, tt := range []struct {
		name   string
		change func(*Server) error
		isKept bool
	}{
		{"data, accounts, variables and locks", run("INSERT INTO lab.writes VALUES (1, 1)", "CREATE USER other",
			"DROP USER app", "SET GLOBAL max_connections=77", "SET @left=1", "FLUSH TABLES WITH READ LOCK"), true},
		{"a change that no reset reverts", run("CREATE TABLE mysql.other (id INT)"), false},
		{"frozen", func(s *Server) error { return errors.Join(s.Freeze(), s.Thaw()) }, false},
		{"restarted", func(s *Server) error { return errors.Join(s.Kill(), s.Start(ctx)) }, false},
		{"other arguments", func(s *Server) error { s.SetArgs("--max-connections=77"); return nil }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var first string
			t.Run("first user", func(t *testing.T) {
				s := pool.Topology(t, Spec{Servers: 1}).Primary()
				first = s.Name
				Must(t, tt.change(s))
			})
			s := pool.Topology(t, Spec{Servers: 1}).Primary()
			if isKept := s.Name == first; isKept != tt.isKept {
				t.Errorf("the server was kept: %t", isKept)
			}
			row, err := s.Row(ctx, "SELECT CONCAT_WS(' ', @@max_connections, @left, (SELECT COUNT(*) FROM lab.writes), "+
				"GROUP_CONCAT(User)) AS state FROM mysql.user WHERE User IN ('app', 'other')")
			if row["state"] != "200 0 app" {
				t.Errorf("the next user finds %v, %v", row, err)
			}
		})
	}
}
