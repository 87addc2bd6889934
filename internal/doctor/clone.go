package doctor

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// WhyNoClone returns the reason why MySQL cannot clone a donor to a target, with the solution. It
// is empty if a clone is possible.
func WhyNoClone(target, donor *Server) string {
	c := Cluster{Servers: []Server{*target, *donor}}
	c.assess()
	target, donor = &c.Servers[0], &c.Servers[1]
	for _, s := range []*Server{target, donor} {
		missing := s.Account.Missing[UseClone]
		switch {
		case !s.read():
			return fmt.Sprintf("Remora could not query %s: %s", s.Addr, s.Error)
		case s.mariadb():
			return "MariaDB has no CLONE statement; set clone.command in the policy"
		case !s.since("8.0.17"):
			return fmt.Sprintf("%s runs %s, but CLONE requires MySQL 8.0.17 or newer", s.Addr, s.is.Version)
		case s.WithholdPasswords:
			return fmt.Sprintf(
				"Remora will not send the clone password to %s, because this node's configuration file does not list that "+
					"server. Add it to `discovery.allow`", s.Addr)
		case len(missing) > 0:
			return fmt.Sprintf("Remora's account is missing %s on %s. Run this on the primary: %s", phrase.List(missing), s.Addr,
				strings.Join(s.Account.Grant[UseClone], "; "))
		}
	}
	if !target.is.Below(donor.is).CanCopy() {
		return fmt.Sprintf("this server runs version %s, but the donor %s runs version %s. Cloning requires the same "+
			"release series on both servers, and before 8.0.37 the same release", target.is.Version, donor.Addr, donor.is.Version)
	}
	if why := WhyIncompleteClone(donor.Addr, donor.OtherEngines); why != "" {
		return why + ". Convert these tables to InnoDB, or set clone.command in the policy"
	}
	if !donor.Plugins["clone"] && !donor.is.Writable() {
		return fmt.Sprintf(
			"the donor %s does not have the clone plugin, and Remora cannot install it on a read-only server. Set "+
				"`plugin-load-add = mysql_clone.so` in the donor's option file and restart the donor",
			donor.Addr)
	}
	return ""
}

// WhyIncompleteClone says that CLONE would leave tables empty. `tables` are those of the donor with
// another engine than InnoDB; nil if they are unknown.
func WhyIncompleteClone(donor topology.Addr, tables []string) string {
	if tables == nil {
		return fmt.Sprintf("CLONE copies only InnoDB tables, and Remora cannot list the tables of %s", donor)
	}
	return phrase.When(len(tables) > 0, "CLONE copies only InnoDB tables, so these tables of %s would be empty: %s",
		donor, strings.Join(tables, ", "))
}
