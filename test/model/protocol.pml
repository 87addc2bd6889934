/* One failover or switchover of Remora with wait_count = 1. Server 0 is the old primary, and clients send it one write.
 * docs/internals/model.md maps each transition to its code, and says what the model leaves out.
 * model_test.go lists the options. Each is 0 or 1, except N, the number of servers. */

#define LEASE 2 /* lease.ttl + lease.fence_time, in ticks */
#define NONE N
#define target 1 /* the replicas are alike, so any of them can be the new primary */
#define each(i) for (i : 1 .. N - 1)

/* What a server has of the write. */
#define RELAYED 1
#define APPLIED 2

/* The epochs of the ledger. 0 is the route to server 0. */
#define INTENT 1
#define ROUTED 2
#define ROLLED_BACK 3

/* The statements of a leader. */
#define STOP 1
#define MOVE 2
#define MOVE_BACK 3
#define DETACH 4
#define OPEN 5
#define CLOSE 6
#define REPAIR 7 /* MOVE_BACK before the recovery; the guard allows it only if it deletes nothing */
#define START 8

/* A failover that returns to server 0. */
#define STARTED 1
#define ABANDONED 2
byte reopening;

/* The servers. */
byte source[N], has[N];
bool receives[N], writable[N], restarted[N], is_hidden[N];
bool is_acknowledged, old_confirmed, new_confirmed, has_restarted;

/* One proxy with its sidecar, which may be silent for any time. All other proxies obey at once. */
byte applied, lease = LEASE, confirmed;
bool is_open = true, is_paused, has_paused;

/* The ledger. The route of the proxy lists all servers of in_all, and any of in_some. */
byte epoch = INTENT;
bool in_all[N], in_some[N], may_acknowledge[N];

/* The memory of the leader: readings, which may be old, and what it knows about the proxy. */
bool fresh[N], v_receives[N], v_writable[N], v_restarted[N], v_reported;
byte v_source[N], v_has[N], granted = LEASE, outvoted_for;
bool has_changed, is_overdue;

/* A statement or a batch of a deposed leader that has not arrived yet. */
byte late, late_at;

/* Temporary. */
byte i, n, m, most;
bool is_sure, is_outvoted, one_receives, one_may_return, one_unread;

#define proxy_writes (is_open && !is_paused && (applied == 0 || applied == ROLLED_BACK))
#define passed (fresh[target] && v_writable[target] && v_source[target] == NONE)
#define on_old(s) (v_source[s] == 0 && v_receives[s] && !NO_STOP)
#define is_detached(s) (fresh[s] && v_source[s] == NONE)
#define has_left(s) (is_detached(s) || fresh[s] && v_source[s] != 0 && is_detached(v_source[s]))
#define confirms(s) (in_some[s] && !writable[s] && (source[s] == 0 || \
	source[s] != NONE && (NO_CHAIN || in_some[source[s]] && source[source[s]] == 0 && !writable[source[s]])))
#define is_fenced (v_reported || granted == 0 && is_outvoted && (outvoted_for >= LEASE || NO_WAIT))
#define may_commit (!SEMI || one_receives || one_unread)
#define is_read_only (fresh[0] && !v_writable[0])

/* The assessment of the readings. */
inline assess() {
	n = 0; m = 1; is_sure = true;
	each(i) {
		if :: has_left(i) -> n = n + in_all[i] :: else -> m = m + (NEWEST_LIST -> in_all[i] : in_some[i]) fi;
		most = (v_has[i] > most -> v_has[i] : most);
		one_unread = one_unread || !fresh[i];
		one_receives = one_receives || fresh[i] && on_old(i);
		one_may_return = one_may_return || fresh[i] && v_source[i] == 0 && may_acknowledge[i];
		is_sure = is_sure && (fresh[i] || is_hidden[i]) &&
			(!SEMI || !may_acknowledge[i] || fresh[i] && !v_restarted[i] || UNNAMED && is_hidden[i])
	}
	is_outvoted = epoch == INTENT && is_detached(target) && (n >= m || ONE_SERVER)
}

inline forget() {
	i = 0; n = 0; m = 0; most = 0; is_sure = 0; is_outvoted = 0; one_receives = 0; one_may_return = 0; one_unread = 0
}

inline expire(s) { fresh[s] = 0; v_source[s] = 0; v_has[s] = 0; v_receives[s] = 0; v_writable[s] = 0; v_restarted[s] = 0 }

/* A server executes a statement. A new source deletes the relay log. */
inline execute(what, s) {
	if
	:: what == STOP -> receives[s] = false
	:: what == START -> receives[s] = source[s] != NONE
	:: what == OPEN -> writable[s] = true
	:: what == CLOSE -> writable[s] = false
	:: else ->
		source[s] = (what == MOVE -> target : (what == MOVE_BACK || what == REPAIR -> 0 : NONE));
		receives[s] = false;
		has[s] = (has[s] == RELAYED -> 0 : has[s])
	fi
}

inline depose() {
	has_changed = true; granted = LEASE; outvoted_for = 0; v_reported = false;
	for (i : 0 .. N - 1) { expire(i) }
	i = 0
}

/* A step of the leader. If the leader is deposed after its quorum round, the request runs at any later time. */
inline step(what, s) {
	if
	:: execute(what, s); receives[s] = receives[s] || what == MOVE || what == MOVE_BACK; expire(s)
	:: (LATE || BATCH && what != OPEN) && !has_changed -> late = what; late_at = s; depose()
	fi
}

inline commit() {
	epoch = ROUTED;
	assert(!old_confirmed || !SEMI && !SWITCHOVER || has[target] == APPLIED)
}

inline failover(r) {
	if
	:: SEMI && on_old(r) -> step(STOP, r)
	:: r == target && !v_writable[r] && v_has[r] == 0 && most == APPLIED && !on_old(r) -> has[r] = APPLIED; expire(r)
	:: SEMI && r == target && passed && v_has[r] < most -> step(CLOSE, r)
	:: r != target && v_source[r] != target && (!SEMI || !on_old(r) && (v_has[r] == 0 || v_has[target] == APPLIED)) ->
		step(MOVE, r)
	:: v_source[r] != NONE && (!SEMI || !on_old(r) && v_has[r] != RELAYED) -> step(DETACH, r)
	:: r == target && !passed && v_source[r] == NONE && is_sure && (is_fenced || !may_commit) &&
	   (!SEMI || v_has[r] == most && most != RELAYED) -> step(OPEN, r)
	:: r == target && passed && (!SEMI || v_has[r] == most && !one_receives && (is_sure || !one_unread)) &&
	   (is_fenced || !may_commit && (!one_may_return || TRUST_STOP)) -> commit()
	:: else
	fi
}

inline switchover(r) {
	if
	:: r == 0 && v_writable[0] && (v_reported || AGENT) -> step(CLOSE, 0)
	:: r == target && v_source[r] != NONE && (is_read_only && v_has[r] == v_has[0] || NO_CLOSE) -> step(DETACH, r)
	:: r == target && is_detached(r) && !passed && (is_read_only && v_has[r] == v_has[0] || NO_CLOSE) -> step(OPEN, r)
	:: r != 0 && r != target && v_source[r] == 0 && is_read_only && v_has[r] != RELAYED -> step(MOVE, r)
	:: r == target && passed && (is_read_only && (v_has[r] == v_has[0] || NO_COMPARE) || NO_CLOSE) -> commit()
	:: else
	fi
}

/* A switchover is rolled back after its deadline, unless the new primary is open and has all transactions. */
#define rolls_back (SWITCHOVER && fresh[target] && \
	(is_overdue && !passed || passed && is_read_only && v_has[target] < v_has[0] && !NO_COMPARE))

inline roll_back(r) {
	if
	:: r == target && v_writable[r] -> step(CLOSE, r)
	:: r == 0 && !v_writable[target] && !v_writable[0] -> step(OPEN, 0)
	:: r != 0 && !v_writable[target] && v_source[r] != 0 -> step(MOVE_BACK, r)
	:: r == 0 && !v_writable[target] && v_writable[0] -> epoch = ROLLED_BACK
	:: else
	fi
}

/* A change of the direction starts a new epoch. The leader then needs new readings and a new fence. */
inline turn(state) {
	reopening = state; outvoted_for = 0; v_reported = false;
	for (i : 0 .. N - 1) { expire(i) }
}

#define may_reopen (is_read_only && v_has[0] >= most && fresh[target] && !v_writable[target] && v_source[target] != NONE)

inline reconsider() {
	if
	:: v_writable[0] -> step(CLOSE, 0)
	:: reopening == 0 && may_reopen -> turn(STARTED)
	:: else
	fi
}

inline reopen(r) {
	if
	:: r != 0 && may_reopen && v_source[r] == 0 && !v_receives[r] && !REPOINT -> step(START, r)
	:: r != 0 && may_reopen && (v_source[r] != 0 || REPOINT) -> step(MOVE_BACK, r)
	:: r == 0 && may_reopen -> step(OPEN, 0)
	:: r == 0 && v_writable[0] -> epoch = ROLLED_BACK; assert(!old_confirmed || has[0] == APPLIED)
	:: turn(ABANDONED)
	fi
}

/* The leader plans the next step for server r. It may choose any step whose conditions hold. */
inline plan(r) {
	assess();
	if
	:: epoch == INTENT && !SWITCHOVER && reopening != STARTED && r != 0 -> failover(r)
	:: epoch == INTENT && REOPEN && reopening != STARTED && r == 0 -> reconsider()
	:: epoch == INTENT && reopening == STARTED -> reopen(r)
	:: epoch == INTENT && rolls_back -> roll_back(r)
	:: epoch == INTENT && SWITCHOVER && fresh[target] && !rolls_back -> switchover(r)
	:: epoch == ROUTED && r != 0 && r != target && v_source[r] != target && !on_old(r) -> step(MOVE, r)
	:: else
	fi;
	forget()
}

proctype Server(byte r) {
end:	do
	:: d_step { (SEMI || SWITCHOVER) && source[r] == 0 && receives[r] && has[r] == 0 && has[0] == APPLIED ->
		has[r] = RELAYED; is_acknowledged = SEMI }
	:: d_step { has[r] == RELAYED -> has[r] = APPLIED }
	:: d_step { RESTART && r != 0 && !has_restarted && (may_acknowledge[r] || RESTART_ANY) ->
		has_restarted = true; restarted[r] = true; writable[r] = false; receives[r] = source[r] != NONE; expire(r) }
	:: d_step { REOPEN && r == 0 && epoch == INTENT -> /* it crashes, any number of times */
		writable[0] = false; has[0] = (UNSYNCED -> 0 : has[0]); expire(0) }
	:: d_step { !is_hidden[r] && epoch != ROLLED_BACK ->
		fresh[r] = true; v_source[r] = source[r]; v_receives[r] = receives[r]; v_has[r] = has[r];
		v_writable[r] = writable[r]; v_restarted[r] = restarted[r];
		if :: BATCH && !NO_LOCK && late_at == r -> late = 0; late_at = 0 :: else fi } /* it takes the lock first */
	:: atomic { fresh[r] -> plan(r) }
	:: d_step { epoch == ROUTED && writable[target] && (!SEMI || source[r] == target && receives[r]) ->
		new_confirmed = true;
		assert(!REACH) }
	:: atomic { BATCH && late != 0 && late_at == r && (late != REPAIR || has[r] != RELAYED) -> /* any first part runs */
		receives[r] = receives[r] && late == CLOSE;
		if :: skip :: true -> execute(late, r); if :: skip :: receives[r] = source[r] != NONE && late != STOP fi fi;
		late = 0; late_at = 0 }
	:: d_step { LATE && late != 0 && late_at == r ->
		if :: late == STOP || late == OPEN || late == CLOSE || !receives[r] -> execute(late, r) :: else fi;
		late = 0; late_at = 0 }
	od
}

proctype Clients() {
end:	do
	:: d_step { proxy_writes && writable[0] && has[0] == 0 -> has[0] = APPLIED }
	:: d_step { proxy_writes && has[0] == APPLIED && !old_confirmed && (!SEMI || is_acknowledged) ->
		old_confirmed = true;
		assert(SEMI || SWITCHOVER || !new_confirmed);
		assert(!SEMI && !SWITCHOVER || epoch != ROUTED || has[target] == APPLIED) }
	od
}

#define runs (!is_paused && !HUNG)

proctype Proxy() {
end:	do
	:: d_step { runs -> /* a lease from the leader, which it can withhold at any time */
		if :: lease == 0 && !OLD_LEDGER -> applied = epoch :: else fi;
		lease = LEASE; granted = (epoch == INTENT -> LEASE : 0); is_open = true }
	:: d_step { runs && lease > 0 && applied < INTENT -> applied = INTENT }
	:: d_step { runs && lease > 0 && applied < epoch -> applied = epoch }
	:: d_step { runs && lease > 0 && NO_EPOCH -> applied = 0 } /* a delayed route */
	:: d_step { runs && applied >= INTENT && (!DISK || NO_STORE) -> v_reported = true }
	:: d_step { DISK && runs -> applied = 0; lease = 0; confirmed = 0; is_open = false } /* it restarts with the old route */
	:: d_step { runs && applied == 0 && writable[0] -> /* a lease from the servers */
		n = 1; m = 1;
		each(i) { n = n + confirms(i); m = m + (in_all[i] || confirms(i)) }
		if :: 2 * n > m -> confirmed = LEASE; is_open = true :: else fi;
		forget() }
	:: d_step { runs && lease == 0 && confirmed == 0 -> is_open = false } /* after a pause, the clients may be faster */
	:: d_step { PAUSE && !has_paused -> is_paused = true; has_paused = true }
	:: d_step { is_paused -> is_paused = false }
	od
}

proctype Time() {
end:	do
	:: d_step {
		lease = (lease > 0 -> lease - 1 : 0);
		confirmed = (confirmed > 0 -> confirmed - 1 : 0);
		granted = (granted > 0 && !HUNG -> granted - 1 : granted);
		if :: runs && lease == 0 && confirmed == 0 -> is_open = false :: else fi;
		assess();
		outvoted_for = (is_outvoted -> (outvoted_for < LEASE -> outvoted_for + 1 : LEASE) : 0);
		forget() }
	:: d_step { SWITCHOVER && epoch == INTENT -> is_overdue = true }
	:: d_step { !has_changed && !LATE && !BATCH && epoch == INTENT -> depose() }
	od
}

init {
	atomic {
		source[0] = NONE; writable[0] = true; is_hidden[0] = !SWITCHOVER && !REOPEN;
		each(i) {
			if :: receives[i] = true; may_acknowledge[i] = true :: STOPPED fi;
			if :: skip :: SPLIT && i != target -> is_hidden[i] = true fi;
			if :: in_all[i] = true; in_some[i] = true :: LISTS -> in_some[i] = true :: LISTS fi
		}
		if :: skip :: BATCH -> late = REPAIR; select (late_at : 1 .. N - 1); has_changed = true fi;
		for (i : 0 .. N - 1) { run Server(i) }
		i = 0; run Clients(); run Proxy(); run Time()
	}
}
