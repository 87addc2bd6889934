package promotion

import (
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
)

// usabilityRules ask whether Remora, replicas and clients could use the server.
var usabilityRules = []rule{
	{
		Problem: model.Problem{
			Finding: "LogInRefused", Rule: "log_in",
			RefusalTitle: "Remora cannot log in to SUBJECT",
			Meaning: "A server rejects new connections from Remora's account. Existing connections still work, but " +
				"Remora cannot promote or reconfigure this server.",
			Remedy: "If the server is a new replica, wait until it has replicated the account. If it is empty, run `remora " +
				"server add` with --user and --password-file. Otherwise fix the account, or correct mysql.password on the " +
				"sidecars. Remora retries when it sees that accounts have changed, and otherwise less and less often. To test " +
				"the login now, run `remora doctor`.",
		},
		check: "writes", phase: usability,
		// This rule refuses a switchover for every failure of the preflight. In a failover, a failure
		// other than a refused login only lowers the rank, because the candidate may have the most data.
		find: func(s *selection, x *Candidate) *reason.Reason {
			t, list := s.RecentTest(x.Addr), s.WhyStepsFail(x.Server)
			if len(list) > 0 && t != nil && (t.Login != "" || s.Request.Kind == model.KindSwitchover) {
				return reason.New(list[0].Message)
			}
			return nil
		},
		remedy: func(s *selection, x *Candidate) (text, page string) {
			return s.WhyStepsFail(x.Server)[0].Remedy, ""
		},
	},
	{
		Problem: model.Problem{
			Rule: "promotion", IsWaivable: true,
			RefusalTitle: "The promotion of SUBJECT failed",
			Meaning: "This server could not be promoted during the current recovery, so Remora tries another " +
				"candidate.",
			Remedy: "Fix the cause shown in the error.",
			Effect: "Remora tries SERVER again, and writes stay down while that fails",
		},
		check: "writes", phase: usability, cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			t := s.FailedPromotion(x.Addr)
			if t == nil || !s.Request.Open {
				return nil
			}
			return reason.Newf("%s could not be promoted: %s", x.Addr, t.Error)
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicationLogInRefused", Check: "replication_account", Rule: "replication_account", IsWaivable: true,
			RefusalTitle: "The replication user cannot log in to SUBJECT",
			Meaning: "The replication account in Remora's configuration is missing, has the wrong password, or lacks a " +
				"privilege.",
			Why: "After a failover, servers use this account to replicate from the new primary.",
			Remedy: "If the credentials on the sidecars are wrong, correct mysql.replication_user and " +
				"mysql.replication_password. Otherwise, fix the account on the server.",
			Effect: "the other servers cannot replicate until the account is corrected",
		},
		check: "writes", phase: usability, cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			why := s.WhyRefusesReplicas(x.Addr)
			return reason.If(why != "", "replicas would be unable to connect, because %s rejects the replication account: %s", x.Addr, why)
		},
	},
	{
		Problem: model.Problem{
			Finding: "ApplicationCannotLogIn", Rule: "users", IsWaivable: true,
			RefusalTitle: "An application user cannot log in to SUBJECT",
			Meaning: "A server would refuse a new connection of a ProxySQL user. Connections in the pool can hide this. " +
				"Remora prefers other candidates for promotion, and a replica that lacks the account receives no reads. If " +
				"Remora had to promote such a server, the finding names the new primary.",
			Remedy: "If the password has changed, correct it in mysql_users of each ProxySQL, and run LOAD MYSQL USERS TO " +
				"RUNTIME. If the server requires TLS, set use_ssl=1 in mysql_servers, and load that too. Otherwise create or " +
				"unlock the account on the server, or load its authentication plugin.",
			Effect: "these users cannot write until their accounts are corrected",
		},
		check: "writes", phase: usability, cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return s.DescribeFailingLogins(x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleWrites, IsWaivable: true,
			RefusalTitle: "SUBJECT would block writes",
			Meaning: "Applications would be unable to write to the server because offline_mode or transaction_read_only " +
				"is ON, a session holds a lock, or there are too many connections.",
			Remedy: "Fix the cause. If you force the promotion instead, Remora turns off offline_mode and " +
				"transaction_read_only, and kills the sessions that block writes.",
			Effect: "Remora changes the settings and ends the sessions that block writes",
		},
		check: "writes", phase: usability, cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			why := s.RefusesWrites(x.Server)
			return reason.If(why != nil, "clients would be unable to write to %s: %s", x.Addr, why)
		},
	},
}
