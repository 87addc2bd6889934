package setup

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/mysql/dialect"
)

// firstWithClone is the first release of MySQL with the statement CLONE INSTANCE.
const firstWithClone = 80017

// WhyNoClone returns why the servers cannot copy each other without a command of the user; empty if
// their versions and settings permit that. The doctor checks the plugin and the tables later.
func (c *Cluster) WhyNoClone() string {
	const sameSeriesSuffices = 80037
	primary := (&dialect.Reading{State: c.Servers[0].state}).Release()
	for _, s := range c.Servers {
		switch release := (&dialect.Reading{State: s.state}).Release(); {
		case s.state.Flavor != string(gtid.MySQL) || release < firstWithClone:
			return fmt.Sprintf("%s runs %s, but CLONE requires MySQL 8.0.17 or newer", s.Addr, s.Version)
		case s.state.GTIDMode != "ON":
			return fmt.Sprintf("%s does not use GTIDs", s.Addr)
		case release != primary && (release/100 != primary/100 || min(release, primary) < sameSeriesSuffices):
			return fmt.Sprintf("CLONE cannot copy between %s and %s", s.Version, c.Servers[0].Version)
		}
	}
	return ""
}
