package policy

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Validate checks a policy. The error has one line for each wrong value, with its key, the value
// and what is allowed.
func (p *Policy) Validate() error {
	var errs []error
	bad := func(key string, value any, allowed string) {
		errs = append(errs, fmt.Errorf("%s: invalid value %v; expected %s", key, value, allowed))
	}
	positive := func(key string, d Duration) {
		if d <= 0 {
			bad(key, d, "more than 0s")
		}
	}
	p.Detection.validate(bad)
	oneOf(bad, "failover", p.Failover, Automatic, Manual)
	oneOf(bad, "data_center.cross", p.DataCenter.Cross, Allow, LastResort, Forbid)
	oneOf(bad, "data_center.cross_region", p.DataCenter.CrossRegion, Allow, LastResort, Forbid)
	oneOf(bad, "lag.if_all_lagging", p.Lag.IfAllLagging, WhenAllWait, WhenAllFail, WhenAllPromote)
	oneOf(bad, "durability", p.Durability, Async, SemiSync)
	oneOf(bad, "semi_sync.blocked", p.SemiSync.Blocked, BlockedWait, BlockedDegrade)
	positive("semi_sync.timeout", Duration(p.SemiSync.Timeout))
	positive("semi_sync.degrade_after", p.SemiSync.DegradeAfter)
	oneOf(bad, "gtid", p.GTID, GTIDStrict, GTIDLastExecuted, GTIDDeclarative)
	oneOf(bad, "errant", p.Errant, ErrantRefuse, ErrantTolerate, ErrantInject)
	oneOf(bad, "rejoin", p.Rejoin, RejoinAuto, RejoinManual, RejoinClone)
	if p.PreflightInterval.D() < 5*time.Second {
		bad("preflight_interval", p.PreflightInterval, "at least 5s")
	}
	p.Heartbeat.validate(bad)
	p.validateStatements(bad)
	p.Clone.validate(bad)
	p.Repair.validate(bad)
	oneOf(bad, "readers.writer", p.Readers.Writer, WriterNever, WriterFallback, WriterAlways)
	notNegative := func(key string, d Duration) {
		if d < 0 {
			bad(key, d, "at least 0s")
		}
	}
	notNegative("anti_flap", p.AntiFlap)
	notNegative("lag.max", p.Lag.Max)
	notNegative("switchover.max_lag", p.Switchover.MaxLag)
	notNegative("switchover.grace_period", p.Switchover.GracePeriod)
	positive("switchover.catch_up_timeout", p.Switchover.CatchUpTimeout)
	positive("max_failover_time", p.MaxFailoverTime)
	positive("lag.wait", p.Lag.Wait)
	positive("switchover.timeout", p.Switchover.Timeout)
	positive("readers.max_lag", p.Readers.MaxLag)
	if p.Switchover.Timeout > 0 && p.Switchover.GracePeriod >= p.Switchover.Timeout {
		bad("switchover.grace_period", p.Switchover.GracePeriod,
			fmt.Sprintf("less than switchover.timeout (%s); otherwise no time is left for the switchover", p.Switchover.Timeout))
	}
	if p.WaitCount < 1 {
		bad("wait_count", p.WaitCount, "at least 1")
	}
	for i, s := range p.Servers {
		s.validate(fmt.Sprintf("servers[%d].", i), bad)
	}
	p.validateExceptions(bad)
	p.OptionalTables.validate("optional_tables", bad)
	p.Hooks.validate(bad)
	return errors.Join(errs...)
}

func (d *Detection) validate(bad func(key string, value any, allowed string)) {
	notTooShort := func(key string, value Duration) { // otherwise probes would overload the servers, or always fail
		if value.D() < 10*time.Millisecond {
			bad(key, value, "at least 10ms")
		}
	}
	notTooShort("detection.interval", d.Interval)
	notTooShort("detection.timeout", d.Timeout)
	notTooShort("detection.heartbeat_period", d.HeartbeatPeriod)
	if d.FailureThreshold < 1 {
		bad("detection.failure_threshold", d.FailureThreshold, "at least 1")
	}
	if d.MissedHeartbeats < 1 {
		bad("detection.missed_heartbeats", d.MissedHeartbeats, "at least 1, because an idle replica receives nothing "+
			"between two replication heartbeats")
	}
	if least := d.Interval + d.Timeout; d.MaxAge < least {
		bad("detection.max_age", d.MaxAge,
			fmt.Sprintf("at least detection.interval + detection.timeout (%s); otherwise slow responses would always be "+
				"discarded as too old", least))
	}
}

func (h *Heartbeat) validate(bad func(key string, value any, allowed string)) {
	if h.Interval != 0 && h.Interval.D() < 100*time.Millisecond {
		bad("heartbeat.interval", h.Interval, "at least 100ms, or 0s to disable heartbeat writes")
	}
	if h.FailoverAfter != 0 && h.FailoverAfter.D() < 5*time.Second {
		bad("heartbeat.failover_after", h.FailoverAfter, "at least 5s, or 0s so that stalled commits never trigger "+
			"a failover")
	}
}

func (p *Policy) validateStatements(bad func(key string, value any, allowed string)) {
	statements := p.Statements()
	for _, key := range slices.Sorted(maps.Keys(statements)) {
		query := statements[key]
		if words := strings.Fields(query); query != "" &&
			(len(words) == 0 || !strings.EqualFold(words[0], "SELECT") || strings.Contains(query, ";")) {
			bad(key, fmt.Sprintf("%q", query), "a single SELECT without a semicolon")
		}
	}
}

// hostPattern has the characters of an address, and those of a shell pattern.
var hostPattern = regexp.MustCompile(`^([a-z0-9_.:*?\\\[\]-]|\[\^)*$`)

func (s *ServerRule) validate(at string, bad func(key string, value any, allowed string)) {
	if _, err := path.Match(s.Match, ""); err != nil || s.Match+s.Tag == "" {
		bad(at+"match", fmt.Sprintf("%q", s.Match), "a glob pattern for host or host:port, such as db-*.example.org")
	} else if !hostPattern.MatchString(s.Match) {
		bad(at+"match", fmt.Sprintf("%q", s.Match), "a pattern that a host can match: lower case, with only the wildcards *, ? "+
			"and [a-z], such as 10.0.1.* or db[12]. Write one rule for each pattern")
	}
	if name, value, _ := strings.Cut(s.Tag, "="); s.Tag != "" && ValidateTag(name, value) != nil {
		bad(at+"tag", fmt.Sprintf("%q", s.Tag), "the name of a tag, or name=value")
	}
	if s.Tag != "" && s.Ignore {
		bad(at+"ignore", true, "false, because `ignore` cannot be combined with `tag`")
	}
	oneOf(bad, at+"promotion", s.Promotion, "", Must, Prefer, Neutral, PreferNot, MustNot)
	for _, x := range [][2]string{{"alias", s.Alias}, {"data_center", s.DataCenter}, {"region", s.Region}} {
		if strings.ContainsFunc(x[1], func(r rune) bool { return !unicode.IsPrint(r) }) {
			bad(at+x[0], fmt.Sprintf("%q", x[1]), "printable characters")
		}
	}
	if s.Weight < 0 {
		bad(at+"weight", s.Weight, "at least 1 (or omit the setting)")
	}
}

// oneOf reports a value that is not allowed. The error does not list the empty value.
func oneOf[T ~string](bad func(key string, value any, allowed string), key string, value T, allowed ...T) {
	if slices.Contains(allowed, value) {
		return
	}
	var words []string
	for _, a := range allowed {
		if a != "" {
			words = append(words, string(a))
		}
	}
	bad(key, fmt.Sprintf("%q", string(value)), strings.Join(words, ", "))
}
