package lab

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// Cut blocks packets from some hosts to others. The opposite direction is a separate cut. Packets
// of a host to itself always arrive.
type Cut struct {
	From, To []*Host
	// Reject answers each TCP packet with a reset at the sender, like a router without a route.
	// Otherwise packets are lost silently.
	Reject bool
	// Ports limits lost packets to those for these TCP ports. So the hosts in To can still connect to
	// those in From.
	Ports []int
	// FirstAddress spares the address that [Network.MoveName] has added.
	FirstAddress bool
	// SlowConnect loses only the first attempts to connect, so that a connection takes three seconds.
	SlowConnect bool
	// Reset answers each lost packet with a reset.
	Reset bool
	// Passing is the percentage of the packets that arrive nevertheless.
	Passing int
}

// Partition cuts two groups of hosts off from each other, both ways.
func Partition(a, b []*Host) []Cut { return []Cut{{From: a, To: b}, {From: b, To: a}} }

func (c Cut) String() string {
	verb := "lost"
	if c.Reject {
		verb = "rejected"
	}
	return fmt.Sprintf("from %s to %s %s", HostNames(c.From), HostNames(c.To), verb)
}

// HostNames joins names for a sentence.
func HostNames(hosts []*Host) string {
	names := make([]string, len(hosts))
	for i, h := range hosts {
		names[i] = h.Name
	}
	return strings.Join(names, "+")
}

// Others returns all hosts except the given ones.
func (n *Network) Others(hosts ...*Host) []*Host {
	return slices.DeleteFunc(slices.Clone(n.Hosts), func(h *Host) bool { return slices.Contains(hosts, h) })
}

// Cut replaces all earlier cuts by these; without any, the network works. It also affects
// established connections. The hosts change one after the other within some milliseconds.
func (n *Network) Cut(ctx context.Context, cuts ...Cut) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, h := range n.Hosts {
		if err := h.ns.run(ctx, rules(h, cuts), "nft", "-f", "-"); err != nil {
			return fmt.Errorf("cut %v at %s: %w", cuts, h.Name, err)
		}
	}
	n.lab.opts.Logf("lab: cuts: %v", cuts)
	return nil
}

// rules are the whole packet filter of a host, which nft applies completely or not at all. Lost
// packets are dropped at the receiver, rejected ones at the sender.
func rules(h *Host, cuts []Cut) string {
	var b strings.Builder
	b.WriteString("table inet remora\ndelete table inet remora\ntable inet remora {\n")
	if slices.ContainsFunc(cuts, func(c Cut) bool { return c.SlowConnect }) {
		b.WriteString(" set seen { type ipv4_addr . inet_service; flags dynamic; timeout 20s; }\n")
		b.WriteString(" set young { type ipv4_addr . inet_service; flags dynamic; timeout 2500ms; }\n")
	}
	b.WriteString(" chain in { type filter hook input priority 0;\n")
	for _, c := range cuts {
		if sources := others(c.From, h); !c.Reject && slices.Contains(c.To, h) && sources != "" {
			b.WriteString(c.dropRules(h, sources))
		}
	}
	b.WriteString(" }\n chain out { type filter hook output priority 0;\n")
	for _, c := range cuts {
		if targets := others(c.To, h); c.Reject && slices.Contains(c.From, h) && targets != "" {
			fmt.Fprintf(&b, "  oifname eth0 ip daddr { %s } meta l4proto tcp reject with tcp reset\n", targets)
		}
	}
	b.WriteString(" }\n}\n")
	return b.String()
}

// dropRules returns the rules with which a host drops the packets of some addresses.
func (c Cut) dropRules(h *Host, sources string) string {
	match := "  iifname eth0 ip saddr { " + sources + " } "
	if c.FirstAddress {
		match += "ip daddr " + h.IP + " "
	}
	if len(c.Ports) > 0 {
		match += "tcp dport { " + xslices.Join(c.Ports, ", ", strconv.Itoa) + " } "
	}
	if c.Passing > 0 {
		match += fmt.Sprintf("numgen random mod 100 >= %d ", c.Passing)
	}
	if c.Reset {
		return match + "reject with tcp reset\n"
	}
	if !c.SlowConnect {
		return match + "drop\n"
	}
	const client = "ip saddr . tcp sport"
	match += "tcp flags & (syn | ack) == syn " + client
	return fmt.Sprintf("%[1]s != @seen add @seen { %[2]s } add @young { %[2]s }\n%[1]s @young drop\n", match, client)
}

// others returns the addresses of the hosts, except one.
func others(hosts []*Host, but *Host) string {
	var ips []string
	for _, h := range hosts {
		if h != but && !slices.Contains(ips, h.IP) {
			ips = append(ips, h.IP)
		}
	}
	return strings.Join(ips, ", ")
}

// Unplug disconnects a host from the network. Plug reconnects it.
func (n *Network) Unplug(ctx context.Context, h *Host) error { return n.cable(ctx, h, "down") }

// Plug reconnects a host to the network.
func (n *Network) Plug(ctx context.Context, h *Host) error { return n.cable(ctx, h, "up") }

func (n *Network) cable(ctx context.Context, h *Host, state string) error {
	if err := n.hub.run(ctx, "link set "+h.link+" "+state, "ip", "-batch", "-"); err != nil {
		return fmt.Errorf("set the cable of %s %s: %w", h.Name, state, err)
	}
	n.lab.opts.Logf("lab: cable of %s: %s", h.Name, state)
	return nil
}
