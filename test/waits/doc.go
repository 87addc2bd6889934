// Package waits lets commits wait for a replica on real servers, and then tries each way to end a
// session or a server. No commit that a client saw succeed may be missing after a failover that
// Remora calls lossless. The package has only tests. The generator needs a real ProxySQL.
package waits
