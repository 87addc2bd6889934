package lab

import (
	"context"
	"fmt"
	"time"
)

// SlowDownClone makes MySQL's CLONE pause after it has deleted the data of the server, until the
// next restart. The pause is in whole seconds. A limit of the bandwidth would not do: MySQL can
// copy a small server before it applies that limit.
func (s *Server) SlowDownClone(ctx context.Context, pause time.Duration) error {
	return s.Exec(ctx, fmt.Sprint("SET GLOBAL clone_delay_after_data_drop=", int(pause.Seconds())))
}

// AwaitEmptiedByClone waits until a running CLONE has deleted the database of the lab.
func (s *Server) AwaitEmptiedByClone(ctx context.Context) error {
	return Eventually(ctx, "CLONE to delete the data of "+s.Name, 10*time.Millisecond, func() (bool, string) {
		row, err := s.Row(ctx, "SELECT STATE AS state FROM performance_schema.clone_status"+
			" WHERE NOT EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name='lab')")
		return row["state"] == "In Progress", fmt.Sprint(row, err)
	})
}
