package xslices

import (
	"reflect"
	"strconv"
	"testing"
)

func TestResults(t *testing.T) {
	list, isEven := []int{1, 2, 3, 4}, func(n int) bool { return n%2 == 0 }
	first, found := Find(list, isEven)
	_, foundInOdd := Find([]int{1}, isEven)
	for name, c := range map[string]struct{ got, want any }{
		"Map":              {Map(list, isEven), []bool{false, true, false, true}},
		"Map of nothing":   {Map([]int{}, isEven), []bool(nil)},
		"Join":             {Join(list, ", ", strconv.Itoa), "1, 2, 3, 4"},
		"Filter":           {Filter(list, isEven), []int{2, 4}},
		"Filter, no match": {Filter([]int{1}, isEven), []int(nil)},
		"Find":             {[]any{first, found, foundInOdd}, []any{2, true, false}},
		"the argument":     {list, []int{1, 2, 3, 4}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %#v, want %#v", name, c.got, c.want)
		}
	}
}

func TestFindPointerPointsIntoTheList(t *testing.T) {
	list := []int{1, 2, 2}
	if got := FindPointer(list, func(n *int) bool { return *n == 2 }); got != &list[1] {
		t.Errorf("got %p, want the first match at %p", got, &list[1])
	}
	if got := FindPointer(list, func(n *int) bool { return *n == 3 }); got != nil {
		t.Errorf("got %d, want nil", *got)
	}
}
