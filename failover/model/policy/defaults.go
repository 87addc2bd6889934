package policy

import (
	"cmp"
	"reflect"
)

// Defaults are the settings that a new cluster inherits from its fleet.
type Defaults struct {
	Mode   Mode   `yaml:"mode" json:"mode"`
	Policy Policy `yaml:"policy" json:"policy"`
}

// NewCluster returns a cluster that has only these settings.
func (d Defaults) NewCluster() Cluster { return Cluster{Mode: d.Mode, Policy: d.Policy} }

// Completed returns a cluster with the mode, the durability and the wait count of another one
// where it has none. Omitting these keys must never change what a running cluster may lose.
func (c Cluster) Completed(from Cluster) Cluster {
	c.Mode = cmp.Or(c.Mode, from.Mode)
	c.Policy.Durability = cmp.Or(c.Policy.Durability, from.Policy.Durability)
	c.Policy.WaitCount = cmp.Or(c.Policy.WaitCount, from.Policy.WaitCount)
	return c
}

// Keeping returns the policy with each value on which two others agree.
func (p Policy) Keeping(a, b Policy) Policy {
	keepEqual(reflect.ValueOf(&p).Elem(), reflect.ValueOf(a), reflect.ValueOf(b))
	return p
}

func keepEqual(result, a, b reflect.Value) {
	if result.Kind() == reflect.Struct {
		for n := range result.NumField() {
			keepEqual(result.Field(n), a.Field(n), b.Field(n))
		}
		return
	}
	isEqual := true
	compareValues("", a, b, func(_, _, _ string) { isEqual = false })
	if isEqual {
		result.Set(a)
	}
}
