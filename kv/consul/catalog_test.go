package consul

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/kv"
	"github.com/remora-ha/remora/test/lab"
)

// inDNS checks what Consul's DNS returns for the cluster main.
func inDNS(t *testing.T, c *lab.Consul, tag string, want ...string) {
	t.Helper()
	got, err := c.Resolve(within(t), tag+".mysql-main.service.consul")
	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		t.Fatalf("DNS returns %v as %s, want %v; %v", got, tag, want, err)
	}
}

func withDNS(t *testing.T, options lab.ConsulOptions) *lab.Consul {
	t.Helper()
	options.DNS = true
	return agents(t, options)[0]
}

// Two leaders publish random routes. After each attempt, DNS returns the newest route at once.
func TestDNSFollowsTheNewestRoute(t *testing.T) {
	t.Parallel()
	c := withDNS(t, lab.ConsulOptions{})
	leaders := []*Publisher{publisher(t, Config{Address: c.Addr, Services: true}),
		publisher(t, Config{Address: c.Addr, Services: true})}
	random := rand.New(rand.NewPCG(1, 2))
	server := func(i int) topology.Addr { return topology.Addr(fmt.Sprintf("10.0.0.%d:3306", i+1)) }
	var primary, readers []string
	for epoch := uint64(2); epoch < 60; epoch++ {
		servers := []int{4, 4, 4, 150}[random.IntN(4)] // the last needs several transactions
		r := topology.Route{Cluster: "main", Epoch: epoch, Writer: server(random.IntN(servers)),
			Mode: []topology.Mode{topology.Open, topology.Open, topology.Paused, topology.Fenced}[random.IntN(4)]}
		var nextPrimary, nextReaders []string
		if r.Mode == topology.Open {
			nextPrimary = []string{string(r.Writer)}
		}
		for i := range servers {
			if random.IntN(4) > 0 {
				reader := topology.Reader{Addr: server(i), Weight: random.IntN(3) * 100_000, Leaving: random.IntN(4) == 0}
				r.Readers = append(r.Readers, reader)
				if !reader.Leaving {
					nextReaders = append(nextReaders, string(reader.Addr))
				}
			}
		}
		p, isLate := leaders[random.IntN(2)], epoch > 2 && random.IntN(4) == 0
		if isLate {
			r.Epoch = 1
		} else {
			primary, readers = nextPrimary, nextReaders
		}
		d := topology.NewDocument(r, nil)
		if _, err := p.Publish(within(t), d); (err != nil) != isLate || errors.Is(err, kv.ErrStale) != isLate {
			t.Fatalf("epoch %d: %v", r.Epoch, err)
		}
		inDNS(t, c, "primary", primary...)
		inDNS(t, c, "replica", readers...)
		if res, _ := p.Publish(within(t), d); res.Changed {
			t.Fatalf("epoch %d was written twice", r.Epoch)
		}
	}
}

func TestAChangedServiceIsShownAndRestored(t *testing.T) {
	t.Parallel()
	c := withDNS(t, lab.ConsulOptions{})
	p, d := publisher(t, Config{Address: c.Addr, Services: true}), open(7, "10.0.0.1:3306")
	for path, body := range map[string]string{
		"deregister": `{"Node":"remora-cluster-main"}`,
		"register": `{"Node":"remora-cluster-main","Address":"x",` +
			`"Service":{"ID":"x","Service":"mysql-main","Tags":["primary"],"Address":"10.6.6.6","Port":1}}`,
	} {
		_, err := p.Publish(within(t), d)
		must(t, err)
		put(t, c, "/v1/catalog/"+path, body)
		if s, err := p.Show(within(t), d); err != nil || !strings.Contains(fmt.Sprint(s.Changes), "as primary") {
			t.Errorf("after %s: %v, %v", path, s.Changes, err)
		}
		_, err = p.Publish(within(t), d)
		must(t, err)
		inDNS(t, c, "primary", "10.0.0.1:3306")
		if s, err := p.Show(within(t), d); err != nil || len(s.Changes) > 0 {
			t.Errorf("%v, %v", s.Changes, err)
		}
	}
	// A standby with another prefix has its own service.
	standby := topology.NewDocument(route(9, "10.0.1.1:3306", topology.Fenced), nil)
	_, err := publisher(t, Config{Address: c.Addr, Services: true, Prefix: "standby"}).Publish(within(t), standby)
	must(t, err)
	inDNS(t, c, "primary", "10.0.0.1:3306")
	// Without the option, nothing would update the service.
	_, err = publisher(t, Config{Address: c.Addr}).Publish(within(t), d)
	must(t, err)
	inDNS(t, c, "primary")
}

func TestRegistrationsOfEarlierReleasesAreRemoved(t *testing.T) {
	t.Parallel()
	c := withDNS(t, lab.ConsulOptions{})
	const old = `{"ID":"remora-main-mysql-main-10.0.0.9:3306","Name":"mysql-main","Service":"mysql-main","Tags":["primary"],` +
		`"Address":"10.0.0.9","Port":3306,"Meta":{"remora-group":"main"}}`
	put(t, c, "/v1/agent/service/register", strings.Replace(old, `"Service":"mysql-main",`, "", 1))
	put(t, c, "/v1/catalog/register", `{"Node":"dead-agent","Address":"10.0.2.1","Service":`+
		strings.NewReplacer(`"Name":"mysql-main",`, "", "10.0.0.9", "10.0.0.8").Replace(old)+`}`)
	put(t, c, "/v1/catalog/register", `{"Node":"other","Address":"10.0.2.2",`+
		`"Service":{"Service":"mysql-main","Tags":["backup"],"Address":"10.0.0.7","Port":3306}}`)
	must(t, lab.Eventually(within(t), "the agent's service", 10*time.Millisecond, func() (bool, string) {
		got, err := c.Resolve(within(t), "primary.mysql-main.service.consul")
		return len(got) == 2, fmt.Sprint(got, err)
	}))
	_, err := publisher(t, Config{Address: c.Addr, Services: true}).Publish(within(t), open(7, "10.0.0.1:3306"))
	must(t, err)
	inDNS(t, c, "primary", "10.0.0.1:3306")
	inDNS(t, c, "backup", "10.0.0.7:3306")
	if _, left, err := c.Call(within(t), http.MethodGet, "/v1/agent/services", ""); err != nil || strings.Contains(left, "mysql") {
		t.Errorf("the agent has %s; %v", left, err)
	}
}

func TestServicesWithACLs(t *testing.T) {
	t.Parallel()
	c := withDNS(t, lab.ConsulOptions{ACL: true})
	policies := documentedPolicies(t)
	// As the page says, the agents answer DNS queries with a token that may read.
	token := "default"
	if c.Release >= 1017 {
		token = "dns"
	}
	put(t, c, "/v1/agent/token/"+token, `{"Token":"`+newToken(t, c, "dns", policies[1])+`"}`)

	earlier := publisher(t, Config{Address: c.Addr, Services: true, Token: newToken(t, c, "earlier",
		`key_prefix "mysql/master/" { policy = "write" } service_prefix "" { policy = "write" } node_prefix "" { policy = "read" }`)})
	if _, err := earlier.Publish(within(t), open(7, "10.0.0.1:3306")); !errors.Is(err, kv.ErrIncomplete) ||
		!strings.Contains(err.Error(), "remora-cluster-main") {
		t.Errorf("without the rule for the node: %v", err)
	}
	if got := dump(t, c)[keys.Address()].Value; got != "10.0.0.1:3306" {
		t.Errorf("without the rule for the node, the key is %q", got)
	}
	if s := earlier.Check(within(t), []string{"main"}); !s.Denied || !strings.Contains(s.Error, "remora-cluster-main") {
		t.Errorf("the check without the rule for the node: %+v", s)
	}

	good := publisher(t, Config{Address: c.Addr, Services: true, Token: newToken(t, c, "documented", policies[0])})
	if s := good.Check(within(t), []string{"main"}); s.Error != "" {
		t.Errorf("the check with the documented policy: %+v", s)
	}
	inDNS(t, c, "replica") // the check has written nothing
	for i, writer := range []string{"10.0.0.1:3306", "10.0.0.5:3306"} {
		_, err := good.Publish(within(t), open(uint64(7+i), topology.Addr(writer)))
		must(t, err)
		inDNS(t, c, "primary", writer)
	}
}

func put(t *testing.T, c *lab.Consul, path, body string) {
	t.Helper()
	if status, text, err := c.Call(within(t), http.MethodPut, path, body); err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %s, %v", path, status, text, err)
	}
}
