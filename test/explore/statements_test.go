package explore

import "testing"

func TestEachFaultDeclaresItsCauses(t *testing.T) {
	for name, a := range actions {
		if _, ok := faultOf(&episode{step: Step{Action: name}}); !ok && a.effect&degrades != 0 {
			t.Errorf("%s is missing in truths", name)
		}
	}
}
