package lab

import "slices"

const serverPackage = "mariadb-server-core"

// need is a program that the lab runs, with the Debian package it is in.
type need struct{ program, debian string }

var (
	serverNeeds = []need{
		{"mariadbd", serverPackage},
		{"mariadb-install-db", serverPackage},
		{"my_print_defaults", "mariadb-client-core"}, // for mariadb-install-db
		{"mariadb", "mariadb-client-core"},
	}
	proxyNeeds   = []need{{"haproxy", "haproxy"}}
	diskNeeds    = []need{{"mkfs.ext4", "e2fsprogs"}, {"mount", "mount"}, {"fsfreeze", "util-linux"}}
	networkNeeds = []need{
		{"ip", "iproute2"},
		{"nft", "nftables"},
	}
)

// Missing names the Debian packages that have to be installed before database
// servers and HAProxy can be started.
func Missing() []string { return missingOf(slices.Concat(serverNeeds, proxyNeeds)) }

// MissingForNetwork returns the missing packages that a Network and its cuts need in addition.
func MissingForNetwork() []string { return missingOf(networkNeeds) }

func missingOf(needs []need) []string {
	var missing []string
	for _, need := range needs {
		if _, err := find(need.program); err != nil && !slices.Contains(missing, need.debian) {
			missing = append(missing, need.debian)
		}
	}
	return missing
}
