package explore

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/remora-ha/remora/test/lab"
)

var errNeedsProxySQL = errors.New("it needs the real ProxySQL in PROXYSQL_BIN")

var programs sync.Map // lab.Version to func() (string, error)

// program is [lab.Version.Program], asked once for each version.
func program(v lab.Version) (string, error) {
	find, _ := programs.LoadOrStore(v, sync.OnceValues(v.Program))
	return find.(func() (string, error))()
}

// nativeHash returns a password as mysql_native_password stores it.
func nativeHash(password string) string {
	once := sha1.Sum([]byte(password))
	return fmt.Sprintf("*%X", sha1.Sum(once[:]))
}

// Machine knows what this machine can run.
type Machine struct {
	missing  map[feature]error
	versions func(lab.Version) (string, error)
}

// ThisMachine examines the privileges and the programs of this process.
func ThisMachine(ctx context.Context) Machine { return Machine{missingFeatures(ctx), program} }

// lacks returns why the machine cannot provide all of the features; nil if it can.
func (m Machine) lacks(features feature) error {
	for f := network; f <= features; f <<= 1 {
		if err := m.missing[f&features]; err != nil {
			return err
		}
	}
	return nil
}

// Fit removes the parts of a scenario that the machine cannot run, and names each with the reason.
// A MySQL version that is not installed is replaced by the default one, or else by MariaDB.
func (m Machine) Fit(s Scenario) (fitted Scenario, skipped []string) {
	skip := func(what string, isUsed bool, err error) bool {
		if isUsed && err != nil {
			skipped = append(skipped, fmt.Sprintf("%s (%v)", what, err))
		}
		return isUsed && err != nil
	}
	env := &s.Environment
	if skip("network delay", env.Delay > 0, m.lacks(network)) {
		env.Delay = 0
	}
	if skip("DNS names", env.DNS, m.lacks(network)) {
		env.DNS = false
	}
	if skip("ProxySQL's monitor and cluster", env.ProxySQL != "", m.lacks(realProxySQL)) {
		env.ProxySQL = ""
	}
	for _, v := range []lab.Version{env.version(0), env.version(1)} {
		if _, err := m.versions(v); skip(string(v), v == env.version(0) || v == env.version(1), err) {
			env.Version, env.ReplicaVersion, env.NativePassword = "mysql", "", false
			if _, err := m.versions(env.Version); err != nil {
				env.Version = "mariadb"
			}
		}
	}
	s.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(step Step) bool {
		return skip(step.Action, true, m.lacks(actions[step.Action].needs))
	})
	return s, skipped
}
