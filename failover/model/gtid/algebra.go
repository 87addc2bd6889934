package gtid

// Union returns the transactions that are in either set. The union of two flavors has the flavor
// Mixed.
func (a Set) Union(b Set) Set {
	switch {
	case a.Empty():
		return b
	case b.Empty():
		return a
	}
	out := make([]stream, 0, max(len(a.streams), len(b.streams)))
	walk(a, b, func(s, t *stream) bool {
		switch {
		case t == nil:
			out = append(out, *s)
		case s == nil:
			out = append(out, *t)
		default:
			out = append(out, stream{s.origin, unionSpans(s.spans, t.spans)})
		}
		return true
	})
	return Set{streams: out}
}

// Intersect returns the transactions that are in both sets.
func (a Set) Intersect(b Set) Set {
	var out []stream
	walk(a, b, func(s, t *stream) bool {
		if s != nil && t != nil {
			if spans := intersectSpans(s.spans, t.spans); len(spans) > 0 {
				out = append(out, stream{s.origin, spans})
			}
		}
		return true
	})
	return Set{streams: out}
}

// Subtract returns the transactions that are in the first set and not in the second, as
// GTID_SUBTRACT does.
//
// The difference of two MariaDB states is exact for each domain and server: 0-1-100 minus 0-1-90 is
// 0-1-(91..100), see String. But if b has no entry of a server in a, the difference starts at 1,
// although the first number of that server was probably much higher. SubtractCertain returns a
// shorter answer.
func (a Set) Subtract(b Set) Set {
	var out []stream
	walk(a, b, func(s, t *stream) bool {
		if s == nil {
			return true
		}
		if t == nil {
			out = append(out, *s)
		} else if spans := subtractSpans(s.spans, t.spans); len(spans) > 0 {
			out = append(out, stream{s.origin, spans})
		}
		return true
	})
	return Set{streams: out}
}

// Contains reports whether every transaction of b is in a, as GTID_SUBSET(b, a) does. Every set
// contains the empty set.
func (a Set) Contains(b Set) bool {
	if len(b.streams) > len(a.streams) {
		return false
	}
	contained := true
	walk(a, b, func(s, t *stream) bool {
		if t != nil {
			contained = s != nil && containsSpans(s.spans, t.spans)
		}
		return contained
	})
	return contained
}

// SubtractCertain returns what a has and b lacks, as far as it certainly exists. Use it for
// messages.
//
// It equals Subtract on MySQL. On MariaDB, only the last transaction of each server is certain,
// because servers share the numbers of a domain. SubtractCertain omits the numbers up to the last
// shared transaction of a domain, because a linear history then shares everything before it: for
// 0-1-100,0-2-105 and 0-1-100 it returns 0-2-(101..105), and Subtract returns 0-2-(1..105). Of a
// server without later transactions it returns only the last one: for 0-1-100,0-2-50 it returns
// 0-2-(50).
//
// It is empty only if Subtract is empty.
func (a Set) SubtractCertain(b Set) Set { return a.beyond(b, false) }

// SubtractLinear is SubtractCertain for a history that is certainly linear (gtid_strict_mode). Then
// a server whose last transaction is older than the last shared one wrote nothing that b lacks,
// even if b does not know it. SubtractLinear is empty if b contains the heads of a, and lacks no
// earlier transaction of the same servers.
func (a Set) SubtractLinear(b Set) Set { return a.beyond(b, true) }

func (a Set) beyond(b Set, linear bool) Set {
	diff := a.Subtract(b)
	if len(diff.streams) == 0 || diff.streams[len(diff.streams)-1].form != formMariaDB {
		return diff
	}
	shared := a.Intersect(b).streams
	out := make([]stream, 0, len(diff.streams))
	fork := uint64(0) // the last shared transaction of the domain
	whole := a.streams
	for i := range diff.streams {
		s := &diff.streams[i]
		for whole[0].origin != s.origin {
			whole = whole[1:]
		}
		if i == 0 || !s.sameDomain(&diff.streams[i-1].origin) {
			fork, shared = lastOf(shared, s)
		}
		switch last := s.last(); {
		case last > fork:
			out = append(out, stream{s.origin, aboveSpans(s.spans, fork)})
		case last == fork || !linear || last < whole[0].last(): // the last: b has a gap
			out = append(out, stream{s.origin, []span{{last, last}}})
		}
	}
	return Set{streams: out}
}

// lastOf returns the highest number in the domain of s from a sorted list; 0 without one. It also
// returns the rest of the list after that domain.
func lastOf(list []stream, s *stream) (highest uint64, rest []stream) {
	for len(list) > 0 && list[0].form <= s.form && (list[0].form < s.form || list[0].hi <= s.hi) {
		if list[0].sameDomain(&s.origin) {
			highest = max(highest, list[0].last())
		}
		list = list[1:]
	}
	return highest, list
}

// EntriesSharedWith returns the whole entries of a that share a transaction with b.
func (a Set) EntriesSharedWith(b Set) Set {
	var out []stream
	walk(a, b, func(s, t *stream) bool {
		if s != nil && t != nil && len(intersectSpans(s.spans, t.spans)) > 0 {
			out = append(out, *s)
		}
		return true
	})
	return Set{streams: out}
}

// SharesDomain reports whether both sets have a transaction in the same MariaDB domain.
func (a Set) SharesDomain(b Set) bool {
	for i, rest := 0, b.streams; i < len(a.streams); i++ {
		var highest uint64
		highest, rest = lastOf(rest, &a.streams[i])
		if highest > 0 {
			return true
		}
	}
	return false
}

// AheadOf returns the MariaDB entries of a whose last number is higher than all numbers that b has
// in the same domain. It omits domains that b does not know.
func (a Set) AheadOf(b Set) Set {
	var out []stream
	for _, s := range a.streams {
		if highest, _ := lastOf(b.streams, &s); highest > 0 && s.last() > highest {
			out = append(out, stream{s.origin, aboveSpans(s.spans, highest)})
		}
	}
	return Set{streams: out}
}

// OutsideDomainsOf returns the MariaDB entries of a in the domains that b does not know.
func (a Set) OutsideDomainsOf(b Set) Set {
	var out []stream
	for _, s := range a.streams {
		if highest, _ := lastOf(b.streams, &s); highest == 0 {
			out = append(out, s)
		}
	}
	return Set{streams: out}
}

// NewerThan returns what a has of each server after the last transaction that b has of it. It omits
// servers that b does not know.
func (a Set) NewerThan(b Set) Set {
	var out []stream
	walk(a, b, func(s, t *stream) bool {
		if s != nil && t != nil && s.last() > t.last() {
			out = append(out, stream{s.origin, aboveSpans(s.spans, t.last())})
		}
		return true
	})
	return Set{streams: out}
}

// walk calls visit once for each origin of the two sets, in order, until visit returns false. It
// passes the spans of each set for that origin, or nil.
func walk(a, b Set, visit func(s, t *stream) bool) {
	i, j := 0, 0
	for i < len(a.streams) || j < len(b.streams) {
		order := 0
		switch {
		case i == len(a.streams):
			order = 1
		case j == len(b.streams):
			order = -1
		default:
			order = a.streams[i].compare(&b.streams[j].origin)
		}
		var s, t *stream
		if order <= 0 {
			s = &a.streams[i]
			i++
		}
		if order >= 0 {
			t = &b.streams[j]
			j++
		}
		if !visit(s, t) {
			return
		}
	}
}
