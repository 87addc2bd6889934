package dialect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Reading is the state of a server at one time.
type Reading struct {
	State    *topology.State
	Channels []Channel
	// Upstream is the channel [topology.UpstreamChannel], which is not in Channels; nil: none.
	Upstream *Channel
	// Unlisted is how many more semi-sync clients the server counts than it lists replicas. It reads
	// the two one after the other.
	Unlisted    int
	semiSync    semiSyncWords
	SlavePos    gtid.Set // gtid_slave_pos (MariaDB)
	binlogState gtid.Set // gtid_binlog_state (MariaDB)
	Workers     int      // parallel workers, 0 for none (MariaDB)
	// logsOnlyRows is true if the server has no variable binlog_format (MySQL).
	logsOnlyRows bool
	// isNoAdmin is true if read_only is NO_LOCK_NO_ADMIN (MariaDB).
	isNoAdmin bool
}

// AdminWrites returns the statements around a write of Remora on a read-only server. Both are empty
// unless the server also refuses the writes of administrators. Neither lets applications write.
func (r *Reading) AdminWrites() (allow, forbid sqltext.Statement) {
	switch {
	case r.State.SuperReadOnly:
		return sqltext.Plain(SuperReadOnlyOff), mysql84.SetReadOnly(true)
	case r.isNoAdmin:
		return sqltext.Plain("SET GLOBAL read_only='NO_LOCK'"), sqltext.Plain("SET GLOBAL read_only='NO_LOCK_NO_ADMIN'")
	}
	return allow, forbid
}

// semiSyncWords are parts of the names of the semi-sync variables: "master" or "source", "slave" or
// "replica"; empty if the server has no such variable.
type semiSyncWords struct{ source, replica string }

// DefaultChannel returns the default channel, or the only one; nil without channels.
func (r *Reading) DefaultChannel() *Channel {
	if c := r.ChannelNamed(""); c != nil || len(r.Channels) == 0 {
		return c
	}
	return &r.Channels[0]
}

// ChannelNamed returns nil if there is no such channel.
func (r *Reading) ChannelNamed(name string) *Channel {
	return xslices.FindPointer(r.Channels, func(c *Channel) bool { return c.Channel == name })
}

// ChannelFrom returns the channel from a source; nil if there is none.
func (r *Reading) ChannelFrom(source topology.Addr) *Channel {
	return xslices.FindPointer(r.Channels, func(c *Channel) bool { return c.Addr == source })
}

// IsFailedSecondary reports whether an error stopped a channel other than the default one. A
// promotion removes all channels, so no step waits for this one.
func (r *Reading) IsFailedSecondary(c *Channel) bool {
	return c.SQL == topology.ThreadNo && c.SQLErrno != 0 && c.Channel != r.DefaultChannel().Channel
}

// IsMariaDB reports whether the server is MariaDB.
func (r *Reading) IsMariaDB() bool { return r.State.Flavor == string(gtid.MariaDB) }

// Release returns the version as a number: 80016 for 8.0.16.
func (r *Reading) Release() int {
	n, _ := releaseOf(r.State.Version)
	return n
}

// addCommon adds what all servers report in the same way.
func (r *Reading) addCommon(results map[string]sqltext.Result, vars sqltext.Row) {
	if n := slices.IndexFunc(r.Channels, func(c Channel) bool { return c.Channel == topology.UpstreamChannel }); n >= 0 {
		r.Upstream, r.State.Upstream = new(r.Channels[n]), new(r.Channels[n].Source)
		r.Channels, r.State.Sources = slices.Delete(r.Channels, n, n+1), slices.Delete(r.State.Sources, n, n+1)
	}
	r.State.UnnamedReplicas = len(results[partReplicas]) - len(r.State.Replicas)
	if replicas, ok := results[partReplicas]; ok && r.State.SemiSync.SourceEnabled {
		r.Unlisted = max(0, r.State.SemiSync.Clients-len(replicas))
	}
	isSynced := func(name string, values ...string) bool {
		return vars[name] == "" || slices.Contains(values, vars[name])
	}
	r.State.MayLoseCommits = !isSynced("sync_binlog", "1") || !isSynced("innodb_flush_log_at_trx_commit", "1", "3")
	r.State.BuffersCommits = vars["innodb_flush_log_at_trx_commit"] == "0"
}

// noteMissingRelayLog gives both threads an error if the server could not open its relay log when
// it started. The server reports none, but its position is beyond the empty log that it has
// created, or it has no position.
func (c *Channel) noteMissingRelayLog(line sqltext.Row, lacksPosition bool) {
	const firstEvent, emptyLog, notInitialized, applierNotInitialized = 4, 300, 1201, 13124
	space := line.Integer("Relay_Log_Space")
	isBeyond := line["Relay_Log_Space"] != "" && space < emptyLog && line.Integer("Relay_Log_Pos") > max(space, firstEvent)
	areBothStopped := c.IO == topology.ThreadNo && c.SQL == topology.ThreadNo
	lacksRelayLog := c.SQLErrno == applierNotInitialized || (c.SQLErrno == 0 && (isBeyond || lacksPosition))
	if areBothStopped && c.IOErrno == 0 && lacksRelayLog {
		c.IOErrno, c.SQLErrno = notInitialized, cmp.Or(c.SQLErrno, notInitialized)
	}
}

// The sidecars exchange states, so the texts in them are limited.
const (
	textLimit    = 4 << 10  // bytes
	FiltersLimit = 64 << 10 // bytes of the filters of a channel or of the binary log
)

// Detach copies the texts of a reading: each is a part of a row, which otherwise would stay in
// memory.
func (r *Reading) Detach() {
	st := r.State
	for _, text := range []*string{&st.Version, &st.ServerUUID, &st.Machine, &st.Boot, &st.BinlogFormat, &st.GTIDMode,
		&st.SemiSync.WaitPoint} {
		*text = strings.Clone((*text)[:min(len(*text), textLimit)])
	}
	for i := range st.Sources {
		detachSource(&st.Sources[i])
	}
	if st.Upstream != nil {
		detachSource(st.Upstream)
		detachSource(&r.Upstream.Source)
	}
	for i := range r.Channels {
		detachSource(&r.Channels[i].Source)
	}
}

func detachSource(s *topology.Source) {
	s.IOError, s.SQLError = sqltext.ReceiverError(s.IOErrno, s.IOError), sqltext.ApplierError(s.SQLErrno, s.SQLError)
	s.Filters = s.Filters[:min(len(s.Filters), FiltersLimit)]
	t := &s.TLS
	for _, text := range []*string{&s.Channel, &s.IOError, &s.SQLError, &s.SourceID, &s.ReadTo.File, &s.AppliedTo.File,
		&t.CA, &t.CAPath, &t.Cert, &t.Key, &t.CRL, &t.CRLPath, &t.Cipher, &t.Versions} {
		*text = strings.Clone((*text)[:min(len(*text), textLimit)])
	}
}
