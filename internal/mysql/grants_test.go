package mysql

import (
	"slices"
	"testing"

	"github.com/remora-ha/remora/test/lab"
)

func TestTheServerAcceptsAllGrants(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	for _, grant := range slices.Concat(Grants(string(s.Flavor())), RescueGrants(string(s.Flavor()), true),
		cloneGrantsOf(t, s)) {
		if err := s.Exec(testContext(t), grant); err != nil {
			t.Errorf("[%s]: %v", grant, err)
		}
	}
}

func cloneGrantsOf(t *testing.T, s *lab.Server) []string {
	switch {
	case s.Flavor() == lab.MariaDB:
		return nil
	case isOf(t, s, tagsSince):
		return append(CloneGrants(), TagGrants()...)
	default:
		return CloneGrants()
	}
}
