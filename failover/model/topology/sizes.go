package topology

const (
	// MaxAddresses limits a list of addresses. A cluster cannot have more servers.
	MaxAddresses = 1000
	// MaxVoters is the highest number of voters in a fleet.
	MaxVoters = 7
)
