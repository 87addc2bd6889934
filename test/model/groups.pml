/* Two proxies and three members of Galera. All members accept writes, so only the routes keep them
 * apart. Each proxy may lose the leader at any time, and then chooses its writer itself.
 * docs/internals/group-writer.md describes the rules. failover/model/topology/choice.go and failover/group
 * implement them, and model_test.go lists the options. protocol.pml checks the leases, so a proxy
 * here simply has a leader or not. */

mtype = { open, paused, fenced };
#define none 3

/* The group. Somebody may have bootstrapped member 2 alone. A member applies the queue at any time. */
bool is_down[3], is_alone, has_queue;
/* The ledger. `to` is the target of a change. */
mtype mode = open;
byte writer, to = none;
/* The proxies. A current one has the epoch of the ledger. A session can stay pinned in a pause. */
bool is_led[2] = true, is_current[2] = true, is_open[2] = true, has_chosen[2], is_pinned[2];
byte uses[2];
/* All proxies have followed the leader since they last had its open route. */
bool is_calm = true;

#define is_usable(m) (!is_down[m] && !(m == 2 && is_alone))
#define seems_usable(m) (is_usable(m) || NO_SIZE && !is_down[m])
#define first_usable (seems_usable(0) -> 0 : (seems_usable(1) -> 1 : (seems_usable(2) -> 2 : none)))
#define writes(p) ((is_open[p] || is_pinned[p]) && !is_down[uses[p]])
#define has_left(p) (!is_led[p] || is_current[p] && (is_open[p] || !is_pinned[p] || NO_FENCE))
#define follows(p) (is_led[p] && is_current[p])
#define is_stray(p) (follows(p) && has_chosen[p])
#define must_recall (!NO_RECALL && (is_stray(0) || is_stray(1)))
#define new_epoch is_current[0] = false; is_current[1] = false

inline proxy(p) {
	if
	:: d_step { is_led[p] = false; is_calm = false }
	:: d_step { is_pinned[p] = is_open[p] }
	/* Without a leader, it keeps a usable writer, or else takes the first usable member. */
	:: d_step { !is_led[p] ->
		if
		:: is_open[p] && seems_usable(uses[p]) -> skip
		:: else -> is_open[p] = first_usable != none; is_pinned[p] = false; has_chosen[p] = is_open[p];
			uses[p] = (is_open[p] -> first_usable : uses[p])
		fi }
	/* With a leader, it keeps its choice until the next epoch, and during a change to that member. */
	:: d_step { is_led[p] = true;
		has_chosen[p] = has_chosen[p] && uses[p] != writer && (is_current[p] && mode == open || uses[p] == to);
		if
		:: !has_chosen[p] -> is_pinned[p] = is_pinned[p] && uses[p] == writer && mode != fenced;
			uses[p] = writer; is_open[p] = mode == open
		:: else
		fi;
		is_current[p] = true }
	/* A client. A write outside of the majority is lost, and one before the queue reads old rows. */
	:: d_step { writes(p) -> has_all = is_usable(uses[p]) && !(is_calm && has_queue && mode == open && is_current[p]);
		assert(has_all); assert(!REACH || is_led[p] || uses[p] == writer);
		has_queue = has_queue || to != none }
	fi
}

active proctype all() {
	bool has_all, is_second;
	if :: is_alone = true :: skip fi;
end:	do
	:: proxy(0)
	:: proxy(1)
	:: d_step { is_down[0] = !is_down[0] }
	:: d_step { is_down[1] = !is_down[1] }
	:: d_step { has_queue = false }

	/* The leader changes the writer, takes that of the proxies, or calls them back with a new epoch. */
	:: d_step { to == none && is_usable((writer + 1) % 3) -> to = (writer + 1) % 3; mode = paused; new_epoch }
	:: d_step { to == none && is_stray(0) && is_usable(uses[0]) -> to = uses[0]; mode = paused; new_epoch }
	:: d_step { to == none && must_recall -> new_epoch }
	:: d_step { mode == paused -> mode = fenced; new_epoch }
	:: d_step { to != none -> to = none; mode = open; has_queue = false; new_epoch }
	:: d_step { to != none && (NO_WAIT || has_left(0) && has_left(1)) && (NO_QUEUE || !has_queue) ->
		writer = to; to = none; mode = open; new_epoch }

	/* There is one writer from the moment in which the leader has nothing left to do. */
	:: d_step { to == none && follows(0) && follows(1) && !must_recall -> is_calm = true }
	:: d_step { is_calm -> is_second = writes(0) && writes(1) && uses[0] != uses[1]; assert(!is_second) }
	od
}
