package config

import (
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
)

// reloadable are the keys that a running sidecar takes from its file again, with all keys below
// them. Read their values from [Config.Current]. The fleet has its own copy of the clusters.
var reloadable = []string{
	"secret", "tls", "accept_old", "mysql", "discovery", "commands", "sites", "proxysql.user", "proxysql.password", "proxysql.drain_time",
	"proxysql.compare", "proxysql.stateless_users", "log.level", "join", "nodes", "agent.token", "agent.leave_on_stop",
	"clusters", "policy", "mode",
}

// Current returns the configuration after the last [Config.Reload]. Only the settings that a reload
// applies can differ from those of c. It is safe for concurrent use.
func (c *Config) Current() *Config {
	if c.latest != nil && c.latest.Load() != nil {
		return c.latest.Load()
	}
	return c
}

// EnableReload must be called before a configuration is copied or used concurrently.
func (c *Config) EnableReload() {
	if c.latest == nil {
		c.latest = &atomic.Pointer[Config]{}
	}
	if c.trust == nil {
		c.trust = &trust{}
	}
}

// Compare returns the keys that differ in a new file: those that a reload applies, and those that
// need a restart. It ignores the clusters.
func (c *Config) Compare(next *Config) (applied, restart []string) {
	differentKeys("", reflect.ValueOf(*c.Current()), reflect.ValueOf(*next), func(key string) {
		if isReloadable(key) && !slices.Contains([]string{"clusters", "policy", "mode"}, strings.Split(key, ".")[0]) {
			applied = append(applied, key)
		}
	})
	differentKeys("", reflect.ValueOf(*c), reflect.ValueOf(*next), func(key string) {
		if !isReloadable(key) {
			restart = append(restart, key)
		}
	})
	if c.Self() != next.Self() {
		restart = append(restart, "nodes")
	}
	return applied, restart
}

// Reload makes a valid configuration the current one.
func (c *Config) Reload(next *Config) {
	c.latest.Store(next)
}

func isReloadable(key string) bool {
	return slices.ContainsFunc(reloadable, func(r string) bool { return key == r || strings.HasPrefix(key, r+".") })
}

func differentKeys(key string, a, b reflect.Value, differs func(key string)) {
	if isScalar(a.Type()) || a.Kind() != reflect.Struct || a.Type() == reflect.TypeFor[Secret]() {
		if !reflect.DeepEqual(a.Interface(), b.Interface()) {
			differs(key)
		}
		return
	}
	for field, value := range a.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); field.IsExported() && name != "-" {
			differentKeys(strings.Trim(key+"."+name, "."), value, b.FieldByIndex(field.Index), differs)
		}
	}
}
