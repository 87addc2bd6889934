// Package xslices contains functions on slices that the standard library does not have. None of
// them changes its argument.
package xslices

import (
	"slices"
	"strings"
)

// Map returns the result of convert for each element; nil for an empty list.
func Map[T, R any](list []T, convert func(T) R) []R {
	results := slices.Grow([]R(nil), len(list))
	for _, x := range list {
		results = append(results, convert(x))
	}
	return results
}

// Join formats each element, and puts the separator between the texts.
func Join[T any](list []T, separator string, format func(T) string) string {
	return strings.Join(Map(list, format), separator)
}

// Filter returns the elements for which keep is true; nil if there are none.
func Filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, x := range list {
		if keep(x) {
			kept = append(kept, x)
		}
	}
	return kept
}

// Find returns the first element for which matches is true, and whether there is one.
func Find[T any](list []T, matches func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i], true
	}
	return found, false
}

// FindPointer returns the address of the first element for which matches is true; nil if there is
// none. It copies no element.
func FindPointer[T any](list []T, matches func(*T) bool) *T {
	for n := range list {
		if matches(&list[n]) {
			return &list[n]
		}
	}
	return nil
}
