// Package answers tests that an application gets the same results with Remora as without it.
//
// A generator writes clients from a seed. Each one uses something that a session remembers between
// statements, and knows the right answers. The clients first run through a ProxySQL without Remora.
// Those that are always right there then run with Remora, where each answer must be right or an
// error. The test needs a real ProxySQL, because the subject is how ProxySQL shares connections.
//
//	make test PKG=./test/answers N=200 SEED=1 FLAVOR=mysql REMORA=/path/to/another/remora
package answers
