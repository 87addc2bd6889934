package doctor

import (
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// WhyNoClone returns the reason why MySQL cannot clone a donor to a target, with the solution. It
// is nil if a clone is possible.
func WhyNoClone(target, donor *Server) *reason.Reason {
	c := Cluster{Servers: []Server{*target, *donor}}
	c.assess()
	target, donor = &c.Servers[0], &c.Servers[1]
	for _, s := range []*Server{target, donor} {
		missing := s.Account.Missing[UseClone]
		switch {
		case !s.read():
			return reason.Newf("Remora could not query %s: %s", s.Addr, s.Error)
		case s.mariadb():
			return reason.New("MariaDB has no CLONE statement; set clone.command in the policy")
		case !s.since("8.0.17"):
			return reason.Newf("%s runs %s, but CLONE requires MySQL 8.0.17 or newer", s.Addr, s.is.Version)
		case s.WithholdPasswords:
			return reason.Newf(
				"Remora will not send the clone password to %s, because this node's configuration file does not list that "+
					"server. Add it to `discovery.allow`", s.Addr)
		case len(missing) > 0:
			return reason.Newf("Remora's account is missing %s on %s. Run this on the primary: %s", phrase.List(missing), s.Addr,
				strings.Join(s.Account.Grant[UseClone], "; "))
		}
	}
	if !target.is.Below(donor.is).CanCopy() {
		return reason.Newf("this server runs version %s, but the donor %s runs version %s. Cloning requires the same "+
			"release series on both servers, and before 8.0.37 the same release", target.is.Version, donor.Addr, donor.is.Version)
	}
	if why := WhyIncompleteClone(donor.Addr, donor.OtherEngines); why != nil {
		return reason.New(why.String() + ". Convert these tables to InnoDB, or set clone.command in the policy")
	}
	if !donor.Plugins["clone"] && !donor.is.Writable() {
		return reason.Newf(
			"the donor %s does not have the clone plugin, and Remora cannot install it on a read-only server. Set "+
				"`plugin-load-add = mysql_clone.so` in the donor's option file and restart the donor",
			donor.Addr)
	}
	return nil
}

// WhyIncompleteClone returns the reason why CLONE would leave tables empty, or nil. `tables` are
// those of the donor with another engine than InnoDB; nil if they are unknown.
func WhyIncompleteClone(donor topology.Addr, tables []string) *reason.Reason {
	if tables == nil {
		return reason.Newf("CLONE copies only InnoDB tables, and Remora cannot list the tables of %s", donor)
	}
	return reason.If(len(tables) > 0, "CLONE copies only InnoDB tables, so these tables of %s would be empty: %s",
		donor, strings.Join(tables, ", "))
}
