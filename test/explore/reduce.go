package explore

import (
	"reflect"
	"slices"
)

// Reduce returns a scenario with only the steps and settings that a failure needs. It removes parts
// as long as stillFails is true for the rest. Each call of stillFails is a whole run, so it tries
// each part only once. The result has failed at least once.
func Reduce(s Scenario, stillFails func(Scenario) bool) Scenario {
	try := func(change func(*Scenario)) bool {
		smaller := s
		smaller.Steps = slices.Clone(s.Steps)
		change(&smaller)
		if reflect.DeepEqual(smaller, s) || smaller.Validate() != nil || !stillFails(smaller) {
			return false
		}
		s = smaller
		return true
	}
	for i := len(s.Steps) - 1; i >= 0; i-- {
		try(func(s *Scenario) { s.Steps = slices.Delete(s.Steps, i, i+1) })
	}
	// Most settings do not matter, so they are removed in groups. A group that matters is split.
	var reset func(fields []string)
	reset = func(fields []string) {
		fields = slices.DeleteFunc(slices.Clone(fields), func(name string) bool {
			return reflect.ValueOf(s.Environment).FieldByName(name).IsZero()
		})
		removed := try(func(s *Scenario) {
			for _, name := range fields {
				reflect.ValueOf(&s.Environment).Elem().FieldByName(name).SetZero()
			}
		})
		if !removed && len(fields) > 1 {
			reset(fields[:len(fields)/2])
			reset(fields[len(fields)/2:])
		}
	}
	// These are the same as their defaults.
	if s.Environment.Servers == 3 {
		s.Environment.Servers = 0
	}
	if s.Environment.Nodes == 1 {
		s.Environment.Nodes = 0
	}
	reset([]string{"DNS", "TLS", "Appliers", "Delay", "Chain", "ServerDefaults", "ProxySQL", "NoDataDir", "Nodes",
		"Options"})
	reset([]string{"NativePassword", "ReplicaVersion", "Policy", "FastDisks", "Servers"})
	reset([]string{"SemiSync"})
	return s
}
