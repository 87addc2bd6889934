/* Site switches between two fleets that share no consensus. Site 0 begins as the active one.
 * docs/internals/sites.md describes the states, and failover/standby/site.go implements them.
 * Each transition is one commit or one step, so a leader can die between any two. A report can be
 * delayed for any time, or lost. model_test.go lists the options. N limits the generations. */

#define other (1 - s)
#define may_write(x) (x == is_active || x == pausing || x == opening)
#define lacks(a, b) ((b & ~a) != 0)

mtype = { is_active, pausing, sealing, sealed, withdrawn, asking, standby, opening };

typedef Report { mtype state; byte generation, declined, history; bool is_read_only };

mtype state[2];
byte generation[2], declined[2], final[2];
/* The servers. Each site can write one transaction, so a history has two bits. */
bool writable[2];
byte has[2], acknowledged;
/* What a site has sent, and what it has heard of the other one. */
Report sent[2], heard[2];
/* The generation in a backup of the ledger. One ledger is restored at most once. */
byte backup[2];
bool has_restored, has_taken_over;

#define is_replaced (state[s] != standby && heard[s].state != 0 && heard[s].state != standby && \
	(heard[s].generation > generation[s] || \
	heard[s].generation == generation[s] && may_write(heard[s].state) && !may_write(state[s])))
#define in(x) (state[s] == x && !is_replaced)
#define max(a, b) (a > b -> a : b)

proctype site(byte s) {
end:	do
	/* Clients, replication and the network. */
	:: d_step { writable[s] ->
		assert(!writable[other]);
		assert(!lacks(has[s], acknowledged));
		assert(!REACH || s == 0);
		has[s] = has[s] | (1 << s); acknowledged = acknowledged | (1 << s) }
	:: d_step { state[s] == standby && !writable[s] && !lacks(has[other], has[s]) -> has[s] = has[other] }
	:: d_step { sent[s].state = state[s]; sent[s].generation = generation[s]; sent[s].is_read_only = !writable[s];
		sent[s].declined = declined[s]; sent[s].history = (state[s] == sealed -> final[s] : has[s]) }
	:: d_step { heard[s].state = sent[other].state; heard[s].generation = sent[other].generation;
		heard[s].declined = sent[other].declined; heard[s].is_read_only = sent[other].is_read_only; heard[s].history = sent[other].history }

	/* The steps on the servers. A repair or a failover can open a server whenever the state allows it. */
	:: d_step { may_write(state[s]) -> writable[s] = true }
	:: d_step { writable[s] = false }

	/* The site that gives up the writes. */
	:: d_step { in(is_active) && heard[s].state == standby && heard[s].generation == generation[s] && generation[s] < N ->
		state[s] = pausing }
	:: d_step { in(pausing) -> state[s] = is_active }
	:: d_step { in(pausing) && writable[s] -> state[s] = sealing; generation[s]++ }
	:: d_step { in(sealing) && !writable[s] -> state[s] = sealed; final[s] = has[s] }
	:: d_step { in(sealing) || in(sealed) -> state[s] = withdrawn }
	:: d_step { in(withdrawn) && (TIMEOUT || heard[s].state == standby && heard[s].declined >= generation[s] &&
		heard[s].is_read_only && (NO_RECHECK || !lacks(has[s], heard[s].history))) -> state[s] = opening }
	:: d_step { is_replaced -> state[s] = standby }

	/* The site that takes them. */
	:: d_step { state[s] == standby && (may_write(heard[s].state) || heard[s].state == withdrawn) ->
		generation[s] = max(generation[s], heard[s].generation);
		declined[s] = (heard[s].state == withdrawn -> heard[s].generation : declined[s]) }
	:: d_step { state[s] == standby && heard[s].state == sealed && heard[s].generation > generation[s] &&
		(NO_FINAL || !lacks(has[s], heard[s].history)) -> state[s] = opening; generation[s] = heard[s].generation }
	:: d_step { in(opening) && writable[s] -> state[s] = is_active }

	/* A site that may have missed something asks. Its leader is new, and has heard nothing yet. */
	:: d_step { RESTORE && !has_restored -> backup[s] = generation[s] }
	:: d_step { RESTORE && !has_restored -> has_restored = true; generation[s] = backup[s]; declined[s] = 0;
		state[s] = (NO_ASK && s == 0 -> is_active : asking); heard[s].state = 0; sent[other].state = 0 }
	:: d_step { COLD && may_write(state[s]) && !writable[s] && generation[s] < N -> state[s] = asking;
		heard[s].state = 0; sent[other].state = 0 }
	:: d_step { in(asking) && heard[s].state == standby ->
		state[s] = (NO_DECLINE -> is_active : withdrawn); generation[s] = max(generation[s], heard[s].generation) + !NO_DECLINE }
	:: d_step { in(asking) && (heard[s].state == sealed || heard[s].state == withdrawn) &&
		heard[s].generation == generation[s] -> state[s] = standby }

	:: d_step { TAKEOVER && !has_taken_over && !may_write(state[s]) -> has_taken_over = true; state[s] = opening;
		generation[s] = max(generation[s], heard[s].generation) + 1 }
	od
}

init {
	atomic { state[0] = is_active; state[1] = standby; writable[0] = true; run site(0); run site(1) }
}
