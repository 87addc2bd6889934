package consul

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Health is the state of a service's check.
type Health string

// The states of a check, as Consul names them.
const (
	Passing  Health = api.HealthPassing
	Warning  Health = api.HealthWarning
	Critical Health = api.HealthCritical
)

// Service describes a server or a sidecar for Consul.
type Service struct {
	Name string // name of the service, which all its servers share
	Addr topology.Addr
	Tags []string // for example its role
	// Health is updated by each Register. A service without an update is critical after TTL, and
	// removed ten minutes later.
	Health Health
	Note   string // why it is not passing
	TTL    time.Duration
}

const (
	groupMeta       = "remora-group"
	deregisterAfter = "10m"
	minTTL          = time.Second
)

// Register makes the services of a group at this Publisher's agent equal to the given ones, with
// their health, and deregisters others of the group. Each group has one caller: a cluster for its
// servers, or the sidecar. Only the data center of the agent is used, whatever Config.Datacenter
// says.
//
// Errors: ErrDenied, ErrUnreachable, ErrRefused. Changes before an error remain.
func (p *Publisher) Register(ctx context.Context, group string, services []Service) error {
	what := "cannot register the services of cluster " + group
	want := map[string]Service{}
	for _, s := range services {
		if s.Name == "" || s.Addr == "" || group == "" {
			return fmt.Errorf("%s: %s: internal error: a service is missing its cluster, name "+
				"or address", p.cfg.where(), what)
		}
		s.TTL = max(s.TTL, minTTL)
		want[s.id(group)] = s
	}
	ctx, end := p.bound(ctx)
	defer end()
	have, err := p.client.Agent().ServicesWithFilterOpts(fmt.Sprintf("Meta[%q] == %q", groupMeta, group),
		(&api.QueryOptions{}).WithContext(ctx))
	if err != nil {
		return p.explain(what, err)
	}
	q := (&api.QueryOptions{}).WithContext(ctx)
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[id]; !ok {
			if err := p.client.Agent().ServiceDeregisterOpts(id, q); err != nil {
				errs = append(errs, p.explain("cannot deregister service "+id, err))
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(want)) {
		s := want[id]
		if !s.registered(have[id]) {
			opts := api.ServiceRegisterOpts{ReplaceExistingChecks: true}.WithContext(ctx)
			if err := p.client.Agent().ServiceRegisterOpts(s.registration(id, group), opts); err != nil {
				errs = append(errs, p.explain("cannot register service "+id, err))
				continue
			}
		}
		if err := p.client.Agent().UpdateTTLOpts(checkID(id), s.Note, string(s.Health), q); err != nil {
			errs = append(errs, p.explain("cannot update the health of service "+id, err))
		}
	}
	return errors.Join(errs...)
}

func (s Service) id(group string) string {
	return "remora-" + group + "-" + s.Name + "-" + string(s.Addr)
}

func checkID(id string) string { return id + "-health" }

func (s Service) registered(have *api.AgentService) bool {
	if have == nil || have.Service != s.Name {
		return false
	}
	sameAddress := have.Address == s.Addr.Host() && have.Port == s.Addr.Port()
	return sameAddress && slices.Equal(have.Tags, s.Tags) && have.Meta["remora-ttl"] == s.TTL.String()
}

func (s Service) registration(id, group string) *api.AgentServiceRegistration {
	return &api.AgentServiceRegistration{
		ID: id, Name: s.Name, Tags: s.Tags, Address: s.Addr.Host(), Port: s.Addr.Port(),
		Meta: map[string]string{groupMeta: group, "remora-ttl": s.TTL.String()}, Checks: api.AgentServiceChecks{{
			CheckID: checkID(id), Name: "Remora's view", TTL: s.TTL.String(), Status: string(s.Health),
			DeregisterCriticalServiceAfter: deregisterAfter,
		}},
	}
}
