package doctor

import (
	"slices"
	"strconv"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// checkAppliers advises the settings that `make bench WHAT=busy-kill-advised` measures.
func checkAppliers(_ *Cluster, s *Server, add adder) {
	name, text, isKnown := s.either("replica_parallel_workers", "slave_parallel_threads", "slave_parallel_workers")
	workers, _ := strconv.Atoi(text)
	order, value, hasOrder := s.either("replica_preserve_commit_order", "slave_preserve_commit_order")
	switch {
	case hasOrder && workers > 1 && off(value):
		add(diagnostics.Error, "", "%s is OFF, so the %d applier threads may commit out of order", order, workers).
			configureApplier(s, s.orderSettings()...)
	case isKnown && workers < model.AdvisedAppliers:
		settings := append(s.orderSettings(), s.setting(name, strconv.Itoa(model.AdvisedAppliers)))
		add(diagnostics.Hint, s.optionFileAdvice(), "replication applies at most %s at a time (%s is %d)",
			phrase.Count(max(1, workers), "transaction"), name, workers).configureApplier(s, settings...)
	}
}

// orderSettings returns what a server lacks to apply in parallel and to commit in order. MariaDB
// always commits the transactions of a domain in order.
func (s *Server) orderSettings() (settings []model.Setting) {
	if mode := s.Variables["slave_parallel_mode"]; mode == "none" || mode == "minimal" {
		settings = append(settings, s.setting("slave_parallel_mode", "optimistic"))
	}
	if name, value, ok := s.either("replica_parallel_type", "slave_parallel_type"); ok && value != "LOGICAL_CLOCK" {
		settings = append(settings, s.setting(name, "LOGICAL_CLOCK"))
	}
	if name, value, ok := s.either("replica_preserve_commit_order", "slave_preserve_commit_order"); ok && off(value) {
		settings = append(settings, s.setting(name, "ON"))
	}
	return settings
}

// configureApplier adds the statements that set variables which the SQL thread reads at its start.
// They are a fix unless a person has to decide about the channels.
func (h *hit) configureApplier(s *Server, settings ...model.Setting) {
	hasUpstream := s.is.UpstreamChannel() != nil
	if !s.is.IsReplica() && !hasUpstream {
		h.onServer(s.Addr, settings...)
		return
	}
	fix := diagnostics.Fix{Server: s.Addr, Settings: settings, RestartsApplier: true}
	if s.receives() && !s.is.MultiSource() && !hasUpstream && s.is.LogsReplicated {
		h.fix = &fix
	}
	side := "REPLICA"
	if s.mariadb() || !s.since("8.0.22") {
		side = "SLAVE"
	}
	h.run(diagnostics.RestartApplier, diagnostics.OnServer, slices.Concat([]string{"STOP " + side + " SQL_THREAD"},
		fix.Statements(), []string{"START " + side + " SQL_THREAD"})...)
	h.keepInOptionFile(settings)
}
