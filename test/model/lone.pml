/* A primary with one replica, from before a failover begins: the record of a lone primary, and the failover of a
 * primary that confirms nothing. Clients send N writes. docs/internals/model.md maps the transitions to the code. */

/* The servers. Write k is the k-th in the log. */
byte logged, acknowledged, confirmed, has_replica;
bool waits = true, is_up = true, receives = true;

/* The ledger. `lowering` counts the records, and `proof` is 1 + the length of the log at the proof. */
bool is_alone, has_intent, is_routed;
byte lowering, proof;

/* The leader: a statement that it may send, and a proof that it has not committed yet. */
bool may_lower, is_deposed;
byte seen, seen_lowering;

/* A statement that turns semi-sync off and has not arrived yet. Its session has the lock. */
bool is_late;

#define check assert(!is_routed || confirmed <= has_replica)

proctype Servers() {
end:	do
	:: d_step { is_up && logged < N -> logged++ } /* a proxy that is not fenced may send writes at any time */
	:: d_step { is_up && receives && has_replica < logged -> has_replica++; acknowledged = has_replica }
	:: d_step { is_up && confirmed < logged && (!waits || confirmed < acknowledged) -> confirmed++; check }
	:: d_step { !has_intent -> receives = !receives } /* the replica comes and goes */
	:: d_step { is_up -> is_up = false; is_late = false }
	:: d_step { !is_up && !has_intent -> is_up = true; waits = waits || !is_alone || proof > 0 } /* it is reopened */
	:: d_step { is_late -> is_late = false; waits = false }
	od
}

proctype Leader() {
end:	do
	/* Begin. */
	:: d_step { lowering < 2 && !may_lower && !is_late && (!has_intent || IN_RECOVERY) ->
		may_lower = true;
		if :: !OFF_FIRST -> is_alone = true; lowering++; proof = 0 :: else fi }
	:: d_step { may_lower && is_up -> may_lower = false; is_late = true }
	:: d_step { OFF_FIRST && !waits && !is_alone && lowering < 2 -> is_alone = true; lowering++ }
	/* End. */
	:: d_step { is_up && !waits && !may_lower && !has_intent -> waits = true }
	:: d_step { is_up && is_alone && !may_lower && seen == 0 && !has_intent ->
		is_late = is_late && NO_LOCK;
		if :: waits -> seen = 1 + logged; seen_lowering = lowering :: else fi }
	:: d_step { seen > 0 ->
		if :: is_alone && (seen_lowering == lowering || OLD_PROOF) -> proof = seen :: else fi;
		seen = 0; seen_lowering = 0 }
	:: d_step { is_alone && proof > 0 && (has_replica >= proof - 1 || NO_CATCH_UP) && !has_intent ->
		is_alone = false; proof = 0 }
	/* A failover, whatever its trigger: the primary may be alive. It relies on the durability fence. */
	:: d_step { !has_intent && (!is_alone || IGNORE_RECORD) -> has_intent = true }
	:: d_step { has_intent && receives -> receives = false }
	:: d_step { has_intent && !receives && !is_routed -> is_routed = true; check; assert(!REACH || lowering == 0) }
	:: d_step { !is_deposed -> is_deposed = true; may_lower = false; seen = 0; seen_lowering = 0 }
	od
}

init { atomic { run Servers(); run Leader() } }
