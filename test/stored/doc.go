// Package stored tests that each release reads what earlier ones have stored. It has only tests.
//
// testdata contains frozen samples from the real programs, and the shape of each released format.
// No flag rewrites them. "Change stored data" in CONTRIBUTING.md says what to do if a test fails.
package stored
