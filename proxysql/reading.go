package proxysql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/internal/xslices"
)

// The kinds of rows in the result of a reading.
const (
	kindTable, kindEpoch      = "table", "epoch"
	kindMemory, kindRuntime   = "memory", "runtime"
	kindLimit, kindRuntimeLim = "limit", "runtime limit"
	kindPending, kindLost     = "pending", "lost"
	kindClaim                 = "claim"
)

// pendingRows limits how many rows of other hostgroups are reported.
const pendingRows = 5

// subject identifies a cluster in a statement.
type subject struct {
	cluster string
	hg      Hostgroups
}

// groupsOf returns the hostgroups of clusters as an SQL list.
func groupsOf(subjects []subject) string {
	return xslices.Join(subjects, ", ", func(s subject) string {
		return fmt.Sprintf("%d, %d", s.hg.Writer, s.hg.Reader)
	})
}

// writersOf returns the writer hostgroups of clusters as an SQL list.
func writersOf(subjects []subject) string {
	return xslices.Join(subjects, ", ", func(s subject) string { return strconv.Itoa(s.hg.Writer) })
}

// reading defines what to read.
type reading struct {
	of     []subject
	tables map[string]bool // the tables of this ProxySQL
	epoch  bool            // read remora_epoch, which must exist
	blind  bool            // do not read remora_epoch even if it exists
	brief  bool            // omit claims and rows of other hostgroups
}

// sql returns one SELECT for all clusters, which needs only one round trip. Its thirteen columns
// are the kind of the row and the columns of mysql_servers.
func (q reading) sql() string {
	groups, writers := groupsOf(q.of), writersOf(q.of)
	parts := []string{
		fmt.Sprintf("SELECT '%s', %s FROM mysql_servers WHERE hostgroup_id IN (%s)", kindMemory, columns, groups),
		fmt.Sprintf("SELECT '%s', %s FROM runtime_mysql_servers WHERE hostgroup_id IN (%s)", kindRuntime, columns, groups),
		pad(kindTable, "0, name", "sqlite_master WHERE type = 'table' AND name = 'remora_epoch'"),
	}
	if q.epoch {
		clusters := xslices.Map(q.of, func(s subject) string { return s.cluster })
		parts = append(parts, pad(kindEpoch, "epoch, ticket, applied, cluster", "remora_epoch WHERE cluster IN ("+
			literals(clusters)+")"))
	}
	if q.tables[attributesTable] {
		where := fmt.Sprintf("%s WHERE hostgroup_id IN (%s)", attributesTable, writers)
		parts = append(parts, pad(kindLimit, "hostgroup_id, max_num_online_servers, comment", where),
			pad(kindRuntimeLim, "hostgroup_id, max_num_online_servers", "runtime_"+where))
	}
	if !q.brief {
		parts = append(parts, q.surroundings(groups)...)
	}
	return strings.Join(parts, " UNION ALL ")
}

// surroundings selects rows that Remora does not manage, but that can affect its work.
func (q reading) surroundings(groups string) []string {
	others := fmt.Sprintf("hostgroup_id NOT IN (%s) AND hostgroup_id NOT IN (%s)", groups, monitoredHostgroups(q.tables))
	parts := []string{
		fmt.Sprintf("SELECT * FROM (%s)", unpublished("mysql_servers", "runtime_mysql_servers", kindPending, others)),
		fmt.Sprintf("SELECT * FROM (%s)", unpublished("runtime_mysql_servers", "mysql_servers", kindLost, others)),
	}
	for _, c := range claimTables {
		for _, table := range []string{c.table, "runtime_" + c.table} {
			if q.tables[table] {
				parts = append(parts, pad(kindClaim, fmt.Sprintf("'%s', %s", table, strings.Join(c.hg, ", ")),
					table+" WHERE "+names(c.hg, groups)))
			}
		}
	}
	return parts
}

// unpublished selects rows of other hostgroups that exist in only one of the two tables, as LOAD
// compares them.
func unpublished(in, notIn, kind, where string) string {
	side := func(table string) string {
		status := fmt.Sprintf("CASE upper(status) WHEN '%s' THEN '%s' ELSE upper(status) END", shunned, online)
		return fmt.Sprintf("SELECT '%s', %s FROM %s WHERE %s AND upper(status) <> '%s'",
			kind, strings.Replace(columns, "status", status, 1), table, where, offlineHard)
	}
	return fmt.Sprintf("%s EXCEPT %s LIMIT %d", side(in), side(notIn), pendingRows)
}

// pad adds empty columns until there are thirteen.
func pad(kind, columns, from string) string {
	missing := 12 - strings.Count(columns, ",") - 1
	return fmt.Sprintf("SELECT '%s', %s%s FROM %s", kind, columns, strings.Repeat(", ''", missing), from)
}

// parse converts the result into states, in the order of q.of.
func (q reading) parse(rows [][]string) ([]*state, error) {
	states := make([]*state, len(q.of))
	byName, byWriter, byGroup := map[string][]*state{}, map[int][]*state{}, map[int][]*state{}
	for i, x := range q.of {
		s := &state{limit: -1, runtimeLimit: -1}
		states[i] = s
		byName[x.cluster], byWriter[x.hg.Writer] = append(byName[x.cluster], s), append(byWriter[x.hg.Writer], s)
		byGroup[x.hg.Writer], byGroup[x.hg.Reader] = append(byGroup[x.hg.Writer], s), append(byGroup[x.hg.Reader], s)
	}
	for _, r := range rows {
		if len(r) != 13 {
			return nil, fmt.Errorf("ProxySQL returned a row with %d columns instead of 13", len(r))
		}
		p := &fields{values: r}
		switch r[0] {
		case kindTable, kindPending, kindLost:
			addTo(states, p)
		case kindEpoch:
			addTo(byName[r[4]], p)
		case kindClaim:
			q.claimed(states, p)
		case kindLimit, kindRuntimeLim:
			addTo(byWriter[p.int(1)], p)
		case kindMemory, kindRuntime:
			addTo(byGroup[p.int(1)], p)
		default:
			return nil, fmt.Errorf("ProxySQL returned a row of unknown type %q", r[0])
		}
		if p.err != nil {
			return nil, fmt.Errorf("%s row: %w", r[0], p.err)
		}
	}
	for _, s := range states {
		sortRows(s.memory)
		sortRows(s.runtime)
	}
	return states, nil
}

// addTo adds a row to each state.
func addTo(states []*state, p *fields) {
	for _, s := range states {
		s.add(p)
	}
}

// add stores a row of the result in the state.
func (s *state) add(p *fields) {
	switch kind := p.values[0]; kind {
	case kindTable:
		s.hasTable = true
	case kindEpoch:
		s.epoch, s.ticket, s.applied = p.number(1), p.values[2], p.number(3)
	case kindLimit:
		s.limit, s.hasOwnLimit = p.int(2), p.values[3] == ownRow
	case kindRuntimeLim:
		s.runtimeLimit = p.int(2)
	case kindPending, kindLost:
		x := p.row()
		s.pending = append(s.pending, fmt.Sprintf(unpublishedRow[kind], x.addr(), x.Hostgroup, x.Status, x.Weight))
	case kindMemory:
		s.memory = append(s.memory, p.row())
	case kindRuntime:
		s.runtime = append(s.runtime, p.row())
	}
}

// claimed adds a claim to each cluster whose hostgroups it names.
func (q reading) claimed(states []*state, p *fields) {
	table := p.values[1]
	for _, c := range claimTables {
		if strings.TrimPrefix(table, "runtime_") != c.table {
			continue
		}
		groups := make([]int, len(c.hg))
		for i := range groups {
			groups[i] = p.int(2 + i)
		}
		for i, x := range q.of {
			if slices.Contains(groups, x.hg.Writer) || slices.Contains(groups, x.hg.Reader) {
				states[i].claims = append(states[i].claims,
					claim{table: table, writer: groups[0], reader: groups[slices.Index(c.hg, "reader_hostgroup")]})
			}
		}
	}
}

// unpublishedRow describes rows of other hostgroups that the next LOAD would change.
var unpublishedRow = map[string]string{
	kindPending: "%s in hostgroup %d has a pending change in memory (%s, weight %d). Remora does not manage this " +
		"server, but the next LOAD will activate the change",
	kindLost: "%s in hostgroup %d is not managed by Remora, but the next LOAD will overwrite its runtime state (%s, " +
		"weight %d)",
}

// fields reads numbers from a row and keeps the first error.
type fields struct {
	values []string
	err    error
}

func (f *fields) number(i int) uint64 {
	n, err := strconv.ParseUint(f.values[i], 10, 64)
	if err != nil && f.err == nil {
		f.err = err
	}
	return n
}

func (f *fields) int(i int) int { return int(f.number(i)) }

func (f *fields) row() row {
	return row{Hostgroup: f.int(1), Host: f.values[2], Port: f.int(3), Status: status(strings.ToUpper(f.values[5])),
		Weight: f.int(6), attributes: attributes{GTIDPort: f.int(4), Compression: f.int(7), MaxConnections: f.int(8),
			MaxReplicationLag: f.int(9), UseSSL: f.int(10), MaxLatencyMS: f.int(11), Comment: f.values[12]}}
}
