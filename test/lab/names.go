package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// DNSName is the name of the host after [Network.PublishNames].
func (h *Host) DNSName() string { return h.Name + ".lab.test" }

// secondIP is free in a network of at most 100 hosts.
func (h *Host) secondIP() string {
	ip := netip.MustParseAddr(h.IP).As4()
	ip[3] += 100
	return netip.AddrFrom4(ip).String()
}

// PublishNames lets the processes that the lab starts from now on resolve the DNSName of each host.
// They see their own /etc/hosts and /etc/resolv.conf.
func (n *Network) PublishNames() error {
	if err := n.writeNames(); err != nil {
		return err
	}
	return n.lab.inside(func() error {
		if err := n.lab.spawner.private(); err != nil {
			return err
		}
		mount := func(name string) error {
			return unix.Mount(filepath.Join(n.lab.dir, name), "/etc/"+name, "", unix.MS_BIND, "")
		}
		return errors.Join(mount("hosts"), mount("resolv.conf"))
	})
}

// writeNames changes the files in place, because they are mounted.
func (n *Network) writeNames() error {
	hosts, err := os.ReadFile("/etc/hosts")
	if err != nil {
		return err
	}
	nameServer := "127.0.0.1" // nothing listens there, so an unknown name fails at once
	if n.nameServer != nil {
		nameServer = n.nameServerHost().IP
	} else {
		hosts = append(hosts, n.hostEntries()...)
	}
	return errors.Join(os.WriteFile(filepath.Join(n.lab.dir, "hosts"), hosts, 0o644),
		os.WriteFile(filepath.Join(n.lab.dir, "resolv.conf"), []byte("nameserver "+nameServer+"\n"), 0o644))
}

func (n *Network) hostEntries() (text []byte) {
	for _, h := range n.Hosts {
		ip := h.IP
		if n.moved[h] {
			ip = h.secondIP()
		}
		text = fmt.Appendf(text, "\n%s %s\n", ip, h.DNSName())
	}
	return text
}

func (n *Network) nameServerHost() *Host { return n.Hosts[len(n.Hosts)-1] }

// SilenceNames sends all lookups to a name server that never answers, until [Network.RestoreNames].
func (n *Network) SilenceNames() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nameServer != nil {
		return errors.New("the name server is silent already")
	}
	h := n.nameServerHost()
	err := h.ns.do(func() (err error) {
		n.nameServer, err = net.ListenPacket("udp", h.Addr(53))
		return err
	})
	return errors.Join(err, n.writeNames())
}

// RestoreNames ends [Network.SilenceNames].
func (n *Network) RestoreNames() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nameServer != nil {
		_ = n.nameServer.Close()
		n.nameServer = nil
	}
	return n.writeNames()
}

// MoveName lets the name of a host stand for a second address, or for its first one again. The host
// keeps both; see [Cut.FirstAddress].
func (n *Network) MoveName(ctx context.Context, h *Host, isMoved bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := h.ns.run(ctx, "addr replace "+h.secondIP()+"/24 dev eth0", "ip", "-batch", "-"); err != nil {
		return err
	}
	n.moved[h] = isMoved
	return n.writeNames()
}
