// Package refuse has each form in which Remora refuses something: the rule in the catalogue, the
// message and the remedy. A decision names the form and passes its arguments. Package say describes
// the placeholders.
package refuse

import (
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// OfServer returns a refusal that concerns a server, for which the placeholder {server} stands.
type OfServer func(server topology.Addr, args ...any) *model.Refusal

// OfCluster returns a refusal that concerns no single server.
type OfCluster func(args ...any) *model.Refusal

func ofCluster(rule, message, remedy string) OfCluster {
	return form(rule, message, remedy, say.Placeholders(message+remedy))
}

func ofServer(rule, message, remedy string) OfServer {
	fill := form(rule, message, remedy, say.Placeholders("{server}"+message+remedy))
	return func(server topology.Addr, args ...any) *model.Refusal {
		no := fill(append([]any{server}, args...)...)
		no.Subject = server
		return no
	}
}

func form(rule, message, remedy string, names []string) OfCluster {
	why, how := say.WithArguments(message, names), say.WithArguments(remedy, names)
	return func(args ...any) *model.Refusal {
		return &model.Refusal{Rule: rule, Message: why(args...), Remedy: how(args...)}
	}
}

// waivable returns the same form for a refusal that a forced request overrides.
func (refuse OfServer) waivable() OfServer {
	return func(server topology.Addr, args ...any) *model.Refusal {
		no := refuse(server, args...)
		no.Overridable = true
		return no
	}
}
