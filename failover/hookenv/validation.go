package hookenv

import (
	"errors"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
)

// ValidatePolicy checks a policy as [Policy.Validate] does, and the placeholders of its hooks.
func ValidatePolicy(p *policy.Policy) error {
	errs := []error{p.Validate()}
	for _, point := range policy.HookPoints {
		for i, hook := range p.Hooks.At(point) {
			for _, name := range unknownPlaceholders(hook.Command) {
				errs = append(errs, fmt.Errorf("hooks.%s[%d].command: unknown placeholder {%s}; expected one of %s. To use "+
					"braces as shell syntax, write { text } or ${name}", point, i, name, placeholderList()))
			}
		}
	}
	return errors.Join(errs...)
}

func unknownPlaceholders(command string) []string {
	var unknown []string
	for _, word := range braces.FindAllString(command, -1) {
		if name := strings.Trim(word, "{}"); word[0] == '{' && findPlaceholder(name) == nil {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

func placeholderList() string {
	return xslices.Join(placeholders, " ", func(p placeholder) string { return "{" + p.name + "}" })
}
