package session

import (
	"errors"
	"fmt"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ReplicationTLSFiles are PEM files on the database servers, with the same names on each: the
// authorities for the certificate of the source, and the certificate and key of the replica.
type ReplicationTLSFiles struct {
	CA   string `yaml:"ca" json:"ca,omitempty"`
	Cert string `yaml:"cert" json:"cert,omitempty"`
	Key  string `yaml:"key" json:"key,omitempty"`
}

// CheckReplicationTLS returns an error if these settings cannot be used. It does not read the
// files, which are on the database servers.
func CheckReplicationTLS(mode string, files ReplicationTLSFiles) error {
	switch {
	case mode == TLSVerify && files.CA == "":
		return errors.New("replication_tls is set to verify, but ca is not set")
	case (files.Cert == "") != (files.Key == ""):
		return errors.New("cert and key must be set together")
	case mode != "on" && mode != TLSVerify && files != ReplicationTLSFiles{}:
		return fmt.Errorf("TLS files can be used only if replication_tls is on or verify, but it is set to %s", mode)
	}
	return nil
}

// ChannelTLS returns the options of a new channel. used are those with which the cluster has
// replicated. Configured files replace them.
func (c Config) ChannelTLS(used topology.ChannelTLS) topology.ChannelTLS {
	files := c.ReplicationTLSFiles
	if used.On && files == (ReplicationTLSFiles{}) {
		return used
	}
	verify := c.ReplicationTLS == TLSVerify || (used.Verify && !used.VerifiesByPassword && files.CA != "")
	return topology.ChannelTLS{On: c.ReplicationTLS == "on" || verify, Verify: verify, CA: files.CA, Cert: files.Cert,
		Key: files.Key}
}
