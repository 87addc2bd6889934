// Package fake contains test doubles for the components of a sidecar.
package fake

import (
	"context"
	"errors"
	"sync"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
)

// Peer is a leader that answers reports. It grants leases while Grant is true, and otherwise
// returns an error.
type Peer struct {
	Mu                sync.Mutex
	GrantsLease       bool
	Index             func() uint64
	Heartbeats        []peer.Report
	ProbeGroupMembers []string // the sidecars that share the servers
	ask               []topology.Addr
}

// SetProbeGroupMembers sets the sidecars that share the servers.
func (p *Peer) SetProbeGroupMembers(members ...string) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.ProbeGroupMembers = members
}

// RequestProbes sets the servers that the leader requests.
func (p *Peer) RequestProbes(addrs ...topology.Addr) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.ask = addrs
}

func (p *Peer) Set(grant bool) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.GrantsLease = grant
}

func (p *Peer) SubmitReport(_ context.Context, h peer.Report) (peer.ReportReply, error) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Heartbeats = append(p.Heartbeats, h)
	if !p.GrantsLease {
		return peer.ReportReply{}, errors.New("cut off")
	}
	return peer.ReportReply{Leader: "n2", Index: p.Index(), Lease: config.Default().Lease.TTL,
		ProbeGroupMembers: p.ProbeGroupMembers, ProbeNow: p.ask}, nil
}

func (p *Peer) Probe(context.Context, peer.ProbeRequest) (peer.ProbeReply, error) {
	return peer.ProbeReply{}, errors.New("cut off")
}

// SilentPeer is a peer that returns an error for each request.
type SilentPeer struct{}

func (SilentPeer) SubmitReport(context.Context, peer.Report) (peer.ReportReply, error) {
	return peer.ReportReply{}, errors.New("it does not lead")
}
