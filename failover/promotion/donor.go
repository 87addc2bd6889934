package promotion

// FetchRate is how many transactions per second a replica fetches from a donor and applies. It is a
// low estimate, because their size is unknown.
const FetchRate = 1000

func quicker(a, b *Candidate) bool {
	if a.lagKnown != b.lagKnown {
		return a.lagKnown
	}
	return a.lag < b.lag || a.lag == b.lag && (a.backlog < b.backlog || a.backlog == b.backlog && a.Addr() < b.Addr())
}
