package world

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"syscall"
	"time"

	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
)

// processNet is raft's network for one process: a dead one connects to nobody.
type processNet struct {
	raftNet
	p *process
}

// Dial implements consensus.Network. It ends the connections that kill has not seen.
func (n processNet) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := n.raftNet.Dial(addr, timeout)
	n.p.mu.Lock()
	dead := n.p.dead
	n.p.mu.Unlock()
	if !dead || err != nil {
		return c, err
	}
	return nil, errors.Join(errDead, c.Close())
}

// raftPort is the process's consensus as its sidecar sees it, watched.
type raftPort struct {
	*consensus.Node
	p *process
}

// Apply implements sidecar.Consensus.
func (r raftPort) Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	if err := r.p.enter(ctx); err != nil {
		return ledger.Result{}, err
	}
	res, err := r.Node.Apply(ctx, cmd)
	if err == nil && r.p.enter(ctx) == nil {
		r.p.node.w.committed(r.p, cmd, res)
	}
	return res, err
}

// Verify implements sidecar.Consensus.
func (r raftPort) Verify(ctx context.Context) error {
	if err := r.p.enter(ctx); err != nil {
		return err
	}
	leaders := r.p.node.w.leaders()
	err := r.Node.Verify(ctx)
	if err == nil {
		r.p.node.w.checks.verified(r.p, leaders)
		r.p.mu.Lock()
		r.p.round++
		r.p.mu.Unlock()
		err = r.p.enter(ctx)
	}
	return err
}

// Confirm implements sidecar.Consensus.
func (r raftPort) Confirm(ctx context.Context) error {
	if err := cmp.Or(r.p.enter(ctx), r.Node.Confirm(ctx)); err != nil {
		return err
	}
	r.p.mu.Lock()
	r.p.verified[ctx] = true
	r.p.mu.Unlock()
	return r.p.enter(ctx)
}

// TransferLeadership implements sidecar.Consensus.
func (r raftPort) TransferLeadership(ctx context.Context, to string) error {
	if err := r.p.enter(ctx); err != nil {
		return err
	}
	return r.Node.TransferLeadership(ctx, to)
}

// diskPort is the disk interface that the sidecar uses.
type diskPort struct{ *disk }

// Try implements sidecar.Disk.
func (d diskPort) Try() error {
	d.wait()
	if d.faults.inodes.Load() > 0 {
		return syscall.ENOSPC
	}
	return nil
}

// Save implements sidecar.Disk.
func (d diskPort) Save(name string, document any) error {
	raw, err := json.Marshal(document)
	if err := d.Try(); err != nil {
		return err
	}
	if d.faults.locks.Load() > 0 {
		return syscall.EPERM
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files[name] = raw
	return err
}

// Load implements sidecar.Disk.
func (d diskPort) Load(name string, document any) error {
	d.wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files[name] == nil {
		return fs.ErrNotExist
	}
	return json.Unmarshal(d.files[name], document)
}
