package policy_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/policy"
)

func TestOptionalTables(t *testing.T) {
	patterns := policy.TablePatterns{"shop.cache", "scratch*.*", "odd.a[1]"}
	for table, want := range map[string]bool{"shop.cache": true, "shop.cache2": false, "scratch1.a/b": true, "odd.a[1]": true,
		"other.cache": false} {
		if patterns.Match(table) != want {
			t.Errorf("%s: want %t", table, want)
		}
	}
	if !patterns.MatchAllOf("scratch1") || patterns.MatchAllOf("shop") {
		t.Error("only a pattern that ends with .* covers a database")
	}
	for pattern, isValid := range map[string]bool{"shop.*": true, "shop": false, ".t": false, "shop.": false, "shop.[": false} {
		p := policy.Default()
		p.OptionalTables = []string{pattern}
		if (p.Validate() == nil) != isValid {
			t.Errorf("%q: %v", pattern, p.Validate())
		}
	}
}
