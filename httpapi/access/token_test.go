package access

import (
	"fmt"
	"regexp"
	"testing"
	"time"
)

func TestTokensAreLongAndDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 100 {
		token := NewToken()
		if !regexp.MustCompile(`^remora_[a-z2-7]{40}$`).MatchString(token) || seen[token] {
			t.Fatalf("%q is no token, or came twice", token)
		}
		seen[token] = true
	}
}

func TestEachRoleIncludesTheLowerOnes(t *testing.T) {
	for i, have := range roles {
		for j, need := range roles {
			if have.Includes(need) != (i >= j) {
				t.Errorf("%s includes %s: %v", have, need, i < j)
			}
		}
		if Role("root").Includes(have) || Role("").Includes(have) {
			t.Errorf("an unknown role includes %s", have)
		}
	}
}

func TestATokenIsNeverASidecar(t *testing.T) {
	for _, text := range []string{"sidecar", "", "Admin", "root"} {
		if role, err := ParseTokenRole(text); err == nil {
			t.Errorf("%q is the role %s", text, role)
		}
	}
}

func TestFailuresFromOneAddressAreSlowedDown(t *testing.T) {
	var f Failures
	now := time.Now()
	var delays []time.Duration
	logged := 0
	for range 100 {
		_, delay, log := f.Add("192.0.2.1:5000", now)
		delays = append(delays, delay)
		if log {
			logged++
		}
	}
	if delays[0] != firstDelay || delays[1] != 2*firstDelay || delays[99] != longestDelay {
		t.Errorf("delays are %v", delays)
	}
	if logged != 7 { // 1, 2, 4 … 64
		t.Errorf("%d of 100 were logged", logged)
	}
	if _, delay, _ := f.Add("192.0.2.2:5000", now); delay != firstDelay {
		t.Errorf("another address waits for %s", delay)
	}
	if count, delay, _ := f.Add("192.0.2.1:5000", now.Add(forgetAfter+time.Second)); count != 1 || delay != firstDelay {
		t.Errorf("after a quiet time the address has %d failures and waits for %s", count, delay)
	}
}

func TestAnIPv6HostIsOneAddress(t *testing.T) {
	var f Failures
	now := time.Now()
	f.Add("[2001:db8::1]:5000", now)
	if count, _, _ := f.Add("[2001:db8::2]:5000", now); count != 2 {
		t.Errorf("it has %d failures, want 2", count)
	}
	f.Add("192.0.2.1:5000", now)
	if count, _, _ := f.Add("[::ffff:192.0.2.1]:5000", now); count != 2 {
		t.Errorf("an IPv4 address has %d failures, want 2", count)
	}
}

func TestFailuresOfManyAddressesAreBounded(t *testing.T) {
	var f Failures
	now := time.Now()
	logged := 0
	for i := range 5 * keptAddresses {
		if _, _, log := f.Add(fmt.Sprintf("10.0.%d.%d:1", i/256, i%256), now); log {
			logged++
		}
	}
	if len(f.by) > keptAddresses || logged > logLines {
		t.Errorf("%d addresses are kept and %d lines logged", len(f.by), logged)
	}
}
