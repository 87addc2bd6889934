package topology

// ChannelTLS defines how a replication channel encrypts its connection. The files are on the
// replica.
type ChannelTLS struct {
	// On is true if the channel uses TLS.
	On bool `json:"on,omitempty"`
	// Verify is true if the replica verifies the certificate of its source.
	Verify bool `json:"verify,omitempty"`
	// VerifiesByPassword is true if it needs no authority for that, as MariaDB since 11.4.
	VerifiesByPassword bool `json:"verifies_by_password,omitempty"`
	// CA is the file of the authorities.
	CA string `json:"ca,omitempty"`
	// CAPath is the directory of the authorities.
	CAPath string `json:"ca_path,omitempty"`
	// Cert is the file of the replica's certificate.
	Cert string `json:"cert,omitempty"`
	// Key is the file of its key.
	Key string `json:"key,omitempty"`
	// CRL is the file of the revoked certificates.
	CRL string `json:"crl,omitempty"`
	// CRLPath is the directory of the revoked certificates.
	CRLPath string `json:"crl_path,omitempty"`
	// Cipher lists the permitted ciphers.
	Cipher string `json:"cipher,omitempty"`
	// Versions lists the permitted versions of TLS (MySQL).
	Versions string `json:"versions,omitempty"`
}
