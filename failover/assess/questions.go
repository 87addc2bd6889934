package assess

// Each type of this file has the answers to one question. They are in the files with its name.

// SemiSync answers: Who acknowledges commits, and who may have acknowledged earlier ones?
type SemiSync struct{ *Cluster }

// SemiSync returns the answers of [SemiSync].
func (c *Cluster) SemiSync() SemiSync { return SemiSync{c} }

// Fencing answers: Can an old primary still get or commit writes?
type Fencing struct{ *Cluster }

// Fencing returns the answers of [Fencing].
func (c *Cluster) Fencing() Fencing { return Fencing{c} }

// Loss answers: Which transactions has a primary lost, and which would a promotion lose?
type Loss struct{ *Cluster }

// Loss returns the answers of [Loss].
func (c *Cluster) Loss() Loss { return Loss{c} }

// Integrity answers: Does a server have the rows that its GTIDs claim?
type Integrity struct{ *Cluster }

// Integrity returns the answers of [Integrity].
func (c *Cluster) Integrity() Integrity { return Integrity{c} }

// Divergence answers: What does only one server have, and has Remora saved it?
type Divergence struct{ *Cluster }

// Divergence returns the answers of [Divergence].
func (c *Cluster) Divergence() Divergence { return Divergence{c} }

// Writability answers: Does the primary commit, and may a read-only one become writable again?
type Writability struct{ *Cluster }

// Writability returns the answers of [Writability].
func (c *Cluster) Writability() Writability { return Writability{c} }

// Probes answers: Who can reach a server, and why do the others fail?
type Probes struct{ *Cluster }

// Probes returns the answers of [Probes].
func (c *Cluster) Probes() Probes { return Probes{c} }

// Reads answers: How far behind is a replica, and can it serve reads?
type Reads struct{ *Cluster }

// Reads returns the answers of [Reads].
func (c *Cluster) Reads() Reads { return Reads{c} }

// Preflight answers: What have the tests of logins, accounts and steps found?
type Preflight struct{ *Cluster }

// Preflight returns the answers of [Preflight].
func (c *Cluster) Preflight() Preflight { return Preflight{c} }

// Sites answers: Which role does this site have, and can it follow its upstream?
type Sites struct{ *Cluster }

// Sites returns the answers of [Sites].
func (c *Cluster) Sites() Sites { return Sites{c} }

// Positions answers: Where can a replica without GTID continue?
type Positions struct{ *Cluster }

// Positions returns the answers of [Positions].
func (c *Cluster) Positions() Positions { return Positions{c} }

// Activity answers: What is Remora doing, what has it tried, and may it act by itself?
type Activity struct{ *Cluster }

// Activity returns the answers of [Activity].
func (c *Cluster) Activity() Activity { return Activity{c} }

// Outsiders answers: Which replicas and sources do not belong to the cluster?
type Outsiders struct{ *Cluster }

// Outsiders returns the answers of [Outsiders].
func (c *Cluster) Outsiders() Outsiders { return Outsiders{c} }

// Updates answers: What must the leader store after these readings?
type Updates struct{ *Cluster }

// Updates returns the answers of [Updates].
func (c *Cluster) Updates() Updates { return Updates{c} }
