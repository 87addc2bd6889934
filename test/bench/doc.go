// Package bench measures what clients see of Remora: how long they cannot write when a primary
// fails or changes, and the phases of that time. Its clients know nothing of Remora, only the
// addresses of the proxies.
//
// A measurement is a row of the registry, see [Measurements]: a name, the number of repetitions,
// and a function that records values. It starts everything in its own lab. After an interruption or
// a failure, the results so far are still reported.
package bench
