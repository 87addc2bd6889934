/* A change of the writer in Galera, from member 0 to member 1. Both accept writes, so only the routes
 * keep them apart. One proxy may lose the leader at any time; another one always follows the ledger.
 * docs/explanation/groups.md describes the rules, and failover/group/plan.go implements them.
 * model_test.go lists the options. N is the lease time in ticks, including the fence time. */

mtype = { old_route, paused, fenced, new_route };

/* The group. A member applies what the group has committed at any later time. */
bool is_outside, is_revoked, knows_revoked, acknowledged, has[2];
/* The proxy. A pinned session keeps its connection in a pause, but not in a fence. */
mtype route = old_route;
byte lease = N, age;
bool is_pinned = true, is_asking, is_answered, is_late;
/* The ledger, and the memory of the leader. */
mtype ledger = old_route, reported = old_route;
byte granted = N, wait_left, step;
bool reported_drained, new_confirmed;

#define count_down(x) x = (x > 0 -> x - 1 : 0)
#define is_open (lease > 0 || is_late)
#define has_left (reported == fenced || reported == paused && (reported_drained || NO_FENCE))

active proctype all() {
end:	do
	:: d_step { count_down(granted); count_down(wait_left); is_late = is_late || PAUSE && lease == 1;
		count_down(lease); is_pinned = is_pinned && is_open; age = (is_asking && age < N -> age + 1 : age) }
	:: d_step { is_late = false }
	:: d_step { is_outside = !is_outside }
	:: d_step { !is_outside -> knows_revoked = is_revoked }
	:: d_step { has[1] = acknowledged }

	/* Clients. A member outside of the majority commits nothing. */
	:: d_step { is_open && !is_outside && (route == old_route || route == paused && is_pinned) ->
		assert(!new_confirmed); acknowledged = true }
	:: d_step { is_pinned = is_open && route == old_route }
	:: d_step { ledger == new_route -> assert(has[1] || !acknowledged); assert(!REACH); new_confirmed = true }

	/* A heartbeat. The proxy uses the lease only with the current ledger, and reports later. */
	:: d_step { route = ledger; lease = N; granted = N }
	:: d_step { reported = route; reported_drained = !is_pinned }

	/* Without a leader, the writer confirms the route. The lease begins with the question. */
	:: d_step { !is_asking && route == old_route -> is_asking = true; age = 0 }
	:: d_step { is_asking && !is_answered && !is_outside -> knows_revoked = knows_revoked || !NO_CAUSAL && is_revoked;
		is_answered = !knows_revoked; is_asking = is_answered }
	:: d_step { is_answered -> lease = (route == old_route && N - age > lease -> N - age : lease);
		is_asking = false; is_answered = false; age = 0 }

	/* The leader. A new one assumes that its predecessor has just granted a lease, and starts again. */
	:: d_step { ledger == old_route -> ledger = paused }
	:: d_step { ledger == paused -> ledger = fenced }
	:: d_step { ledger != new_route -> step = 0; granted = N; wait_left = 0; reported = old_route }
	:: d_step { step == 0 && ledger != old_route && has_left -> step = 2 }
	:: d_step { step == 0 && ledger != old_route && granted == 0 -> step = 1; is_revoked = !NO_REVOKE;
		wait_left = (NO_WAIT -> 0 : N) }
	:: d_step { step == 1 && wait_left == 0 && (granted == 0 || has_left) -> step = 2 }
	:: d_step { step == 2 && (NO_QUEUE || has[1] || !acknowledged) -> step = 3 }
	:: d_step { step == 3 -> ledger = new_route }
	od
}
