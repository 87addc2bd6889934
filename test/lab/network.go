package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ErrNoNetwork means that the caller is not allowed to create network namespaces.
var ErrNoNetwork = errors.New("making network namespaces needs root, with CAP_SYS_ADMIN")

// Host is a machine on a Network: a network namespace with an address and a loopback interface of
// its own. A nil *Host is the machine that the lab runs on, on loopback.
type Host struct {
	Name string
	// IP is its address on the network.
	IP string

	ns   *namespace
	link string // the other end of its cable, at the bridge
}

// Network connects hosts through a bridge in a separate namespace. It is isolated from the real
// network and does not change it. It is removed when the lab closes or its process is killed.
type Network struct {
	Hosts []*Host

	lab  *Lab
	hub  *namespace
	taps []*os.File // the ends of the cables of a slow network
	mu   sync.Mutex // one change of the rules or the names at a time

	moved      map[*Host]bool // the name of the host stands for its second address
	nameServer net.PacketConn // not nil while it does not answer
}

// Network creates hosts that can reach each other. It needs root and the packages of
// MissingForNetwork.
func (l *Lab) Network(ctx context.Context, names ...string) (*Network, error) {
	return l.SlowNetwork(ctx, 0, names...)
}

// SlowNetwork is Network with a delay: a round trip between two hosts takes at least that long.
func (l *Lab) SlowNetwork(ctx context.Context, roundTrip time.Duration, names ...string) (*Network, error) {
	if os.Geteuid() != 0 {
		return nil, fmt.Errorf("make a network of %d hosts: %w", len(names), ErrNoNetwork)
	}
	if len(names) > 200 {
		return nil, fmt.Errorf("make a network of %d hosts: it has room for 200", len(names))
	}
	n := &Network{lab: l, moved: map[*Host]bool{}}
	if err := n.build(ctx, roundTrip, names); err != nil {
		n.close()
		return nil, fmt.Errorf("make a network of %d hosts: %w", len(names), err)
	}
	return n, l.onClose(func() error { n.close(); return nil })
}

func (n *Network) build(ctx context.Context, roundTrip time.Duration, names []string) (err error) {
	n.hub, err = newNamespace()
	if err != nil {
		return err
	}
	mtu := 1500
	if roundTrip > 0 {
		mtu = slowMTU
	}
	wires := []string{"link set lo up", "link add br0 type bridge", "link set br0 up"}
	for i, name := range names {
		h := &Host{Name: name, IP: "10.77.0." + strconv.Itoa(i+1), link: "port" + strconv.Itoa(i+1)}
		h.ns, err = newNamespace()
		if err != nil {
			return err
		}
		n.Hosts = append(n.Hosts, h)
		if roundTrip == 0 {
			wires = append(wires, fmt.Sprintf("link add %s type veth peer name eth0 netns %s", h.link, h.ns.path()))
		} else if err := n.connectSlowly(h, roundTrip); err != nil {
			return err
		}
		wires = append(wires, fmt.Sprintf("link set %s master br0 up mtu %d", h.link, mtu))
	}
	if err := n.hub.run(ctx, strings.Join(wires, "\n"), "ip", "-batch", "-"); err != nil {
		return err
	}
	for _, h := range n.Hosts {
		wires := "link set lo up\naddr add " + h.IP + "/24 dev eth0\nlink set eth0 up mtu " + strconv.Itoa(mtu)
		if err := h.ns.run(ctx, wires, "ip", "-batch", "-"); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	return nil
}

// NetworkAvailable returns why this process cannot create a Network, or nil if it can.
func NetworkAvailable() error {
	if os.Geteuid() != 0 {
		return errors.New("it needs root")
	}
	if !canOpen("/dev/net/tun") {
		return errors.New("it needs TAP devices")
	}
	ns, err := newNamespace()
	if err != nil {
		return err
	}
	_ = ns.file.Close()
	if missing := MissingForNetwork(); len(missing) > 0 {
		return fmt.Errorf("it needs the Debian packages %v", missing)
	}
	return nil
}

// close releases the namespaces. They disappear when their last process ends.
func (n *Network) close() {
	if n.nameServer != nil {
		_ = n.nameServer.Close()
	}
	for _, tap := range n.taps {
		_ = tap.Close()
	}
	for _, h := range n.Hosts {
		_ = h.ns.file.Close()
	}
	if n.hub != nil {
		_ = n.hub.file.Close()
	}
}

// run runs a command inside, with text for its input.
func (ns *namespace) run(ctx context.Context, input, program string, args ...string) error {
	path, err := find(program)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &out
	if err := ns.do(cmd.Start); err != nil {
		return fmt.Errorf("%s: %w", program, err)
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%s: %w\n%s\nfor:\n%s", program, err, strings.TrimSpace(out.String()), input)
	}
	return nil
}

// Dial connects from the host to an address.
func (h *Host) Dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	dial := func() (err error) {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, addr)
		return err
	}
	if h == nil {
		return conn, dial()
	}
	return conn, h.ns.do(dial)
}

// Output runs a command on the host, and returns its standard output and its standard error.
func (h *Host) Output(cmd *exec.Cmd) ([]byte, error) {
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := h.start(cmd); err != nil {
		return nil, err
	}
	err := cmd.Wait()
	return out.Bytes(), err
}

// Addr is a port of the host as others reach it.
func (h *Host) Addr(port int) string { return net.JoinHostPort(h.ip(), strconv.Itoa(port)) }

func (h *Host) ip() string {
	if h == nil {
		return "127.0.0.1"
	}
	return h.IP
}

// start starts a command on the host.
func (h *Host) start(cmd *exec.Cmd) error {
	if h == nil {
		return cmd.Start()
	}
	return h.ns.visit(cmd.Start)
}
