/* The record, as daemon/arbiter/ledger keeps it: votes, views, proposals, commits.
 *
 * What the members tell each other when a configuration begins (present, hello) is one step
 * here, `configure`: nobody decides anything before the last of them has told, and what they
 * have does not change meanwhile.
 */

/* --- votes (votes.cpp) --- */

#define VOTE(nodes, node) (HAS(nodes, node) && (votes[node] || !KEPT(AMNESIA)))
#define IS_SOLE(node)     (is_sole[node] && group[node] == 1 << (node) && KEPT(STORED_RIGHT))
#if DEVICE
#define ALLOWS_FENCING(node) (!uses_device[node] || !KEPT(ONE_METHOD))
#define DECISIVE(node, nodes) \
	(VOTE(nodes, 0) + VOTE(nodes, 1) == 2 || (VOTE(nodes, node) && IS_SOLE(node)) || \
	 (VOTE(nodes, node) && steady[node] && (has_vote[node] || (sure_off[node] && ALLOWS_FENCING(node)))))
#elif NODES == 2
#define ALLOWS_FENCING(node) true
/* Half of them do if the other node is off for certain, and this one was not off itself. */
#define DECISIVE(node, nodes) \
	(VOTE(nodes, 0) + VOTE(nodes, 1) == 2 || \
	 (VOTE(nodes, node) && (IS_SOLE(node) || (steady[node] && sure_off[node]))))
#else
#define DECISIVE(node, nodes) (VOTE(nodes, 0) + VOTE(nodes, 1) + VOTE(nodes, 2) >= 2)
#endif
#define ALL_NODES ((1 << NODES) - 1)

/* --- corosync --- */

#define HEARS(one, other) \
	(up[one] && up[other] && (cut == 0 || ((one) == cut - 1) == ((other) == cut - 1)))
#define IS_IN(members, node) (!HAS(members, node) || group[node] == members)
#if NODES == 2
#define HEARD(node)         (HEARS(node, 0) | HEARS(node, 1) << 1)
#define IS_SETTLED(members) (IS_IN(members, 0) && IS_IN(members, 1))
#else
#define HEARD(node)         (HEARS(node, 0) | HEARS(node, 1) << 1 | HEARS(node, 2) << 2)
#define IS_SETTLED(members) (IS_IN(members, 0) && IS_IN(members, 1) && IS_IN(members, 2))
#endif
/* A message of `from` reaches `to` in the configuration of both. */
#define TOLD(to, from) \
	(group[to] == group[from] && view[to] == view[from] && HEARS(to, from) && !hole[to])

/* --- a configuration becomes a view --- */

inline forget_view(node)
{
	phase[node] = MINORITY; view[node] = 0; promises[node] = 0; copies[node] = 0;
	counter[node] = 0; newest[node] = 0; hole[node] = false;
	if
	:: node < DATA_NODES -> proposes[node] = NOTHING
	:: else
	fi
}

/* Versions are compared by view first. */
#define IS_NEWER(node, than) \
	(KEPT(VIEW_FIRST) -> at_view[node] > at_view[than] || \
	                     (at_view[node] == at_view[than] && at_counter[node] > at_counter[than]) \
	                   : at_counter[node] > at_counter[than])

/* weigh, can_form: who has the newest version, and what the highest view is. */
inline weigh()
{
	high = 0; best = NODES; i = 0;
	do
	:: i < NODES ->
		if
		:: HAS(members, i) && KEPT(PROMISE) && promised[i] > high -> high = promised[i]
		:: HAS(members, i) && !KEPT(PROMISE) && at_view[i] > high -> high = at_view[i]
		:: else
		fi;
		if
		:: HAS(members, i) && at_view[i] != 0 && best == NODES -> best = i
		:: HAS(members, i) && at_view[i] != 0 && best != NODES && IS_NEWER(i, best) -> best = i
		:: else
		fi;
		i++
	:: else -> break
	od
}

/* configured, judge: all whom the node hears are a configuration, and a view if they can
 * decide. */
inline configure(node)
{
	members = HEARD(node);
	weigh();
	i = 0;
	do
	:: i < NODES ->
		if
		:: HAS(members, i) ->
			forget_view(i);
			group[i] = members;
			sure_off[i] = sure_off[i] && members == 1 << i;
#if DEVICE
			if
			:: members == ALL_NODES -> /* common_view_weighed */
				favours = 0; renews[i] = false; has_vote[i] = false;
				unbroken[i] = reaches[i]; offers[i] = reaches[0] && reaches[1];
				may_take_vote[i] = (may_take_vote[i] || is_sole[i]) && offers[i];
#if DEVICE == 2
				may_fence[i] = may_fence[i] && offers[i];
#endif
				uses_device[i] = uses_device[i] || offers[i]
			:: else
			fi;
#endif
			if
			:: best != NODES && DECISIVE(i, members) ->
				phase[i] = PROMISING; view[i] = high + 1;
				counter[i] = at_counter[best]; newest[i] = record[best]
			:: else
			fi
		:: else
		fi;
		i++
	:: else -> break
	od;
	members = 0; high = 0; best = 0; i = 0
}

/* The promise is on disk, and the others hear of it. */
inline promise(node)
{
	promised[node] = view[node]; phase[node] = PROMISED; i = 0;
#if NODES == 2
	is_sole[node] = group[node] == 1 << node || (is_sole[node] && !KEPT(RIGHT_ENDS));
#endif
	do
	:: i < NODES ->
		if
		:: TOLD(i, node) && phase[i] != OPEN -> promises[i] = promises[i] | 1 << node
		:: else
		fi;
		i++
	:: else -> break
	od;
	i = 0
}

/* --- commits --- */

/* Of two versions the older one is committed: the newer was proposed upon it. */
#define COMMITTED(node) \
	(up[node] && phase[node] == OPEN && \
	 (at_counter[node] != counter[node] || DECISIVE(node, copies[node]) || !KEPT(MAJORITY)))

/* The record is known, and nothing that was proposed is pending. */
#define KNOWS(node) (COMMITTED(node) && proposes[node] == NOTHING)

/* Only the order of versions and views counts, not how many there were: all of them begin
 * with the lowest one that somebody has. Histories that differ in nothing else are one. */
inline renumber()
{
	low_view = 255; low_counter = 255; i = 0;
	do
	:: i < NODES ->
		if
		:: at_view[i] != 0 ->
			low_view = (at_view[i] < low_view -> at_view[i] : low_view);
			low_counter = (at_counter[i] < low_counter -> at_counter[i] : low_counter)
		:: else
		fi;
		i++
	:: else -> break
	od;
	low_view--; i = 0;
	do
	:: i < NODES && low_view + low_counter > 0 ->
		promised[i] = (promised[i] > low_view -> promised[i] - low_view : 0);
		if
		:: at_view[i] != 0 ->
			at_view[i] = at_view[i] - low_view; at_counter[i] = at_counter[i] - low_counter
		:: else
		fi;
		if
		:: view[i] != 0 -> view[i] = view[i] - low_view; counter[i] = counter[i] - low_counter
		:: else
		fi;
		i++
	:: else -> break
	od;
	low_view = 0; low_counter = 0; i = 0
}

/* The newest version is on the node's disk, and the others hear of it. */
inline keep_newest(node)
{
	at_view[node] = view[node]; at_counter[node] = counter[node]; record[node] = newest[node];
	i = 0;
	do
	:: i < NODES ->
		if
		:: TOLD(i, node) ->
			copies[i] = copies[i] | 1 << node;
			if
			:: DECISIVE(i, copies[i]) -> copies[i] = ALL_NODES /* who else has it does not matter */
			:: else
			fi
		:: else
		fi;
		i++
	:: else -> break
	od;
	i = 0;
	if
	:: node < DATA_NODES && proposes[node] == JUDGED -> proposes[node] = NOTHING
	:: else
	fi;
	if
	:: node < DATA_NODES && asks[node] == ASKED -> asks[node] = ASKED_BEFORE
	:: else
	fi;
	renumber()
}

/* A voter does so at once: what the others hear of it they may use as late as they like. */
inline voter_keeps_newest()
{
	if
	:: NODES > 2 && phase[NODES - 1] == OPEN && at_counter[NODES - 1] != counter[NODES - 1] ->
		keep_newest(NODES - 1)
	:: else
	fi
}

/* --- proposals --- */

/* Upon the version that the node has. It is void if there is a newer one by now. */
inline propose(node, what)
{
	proposes[node] = (at_counter[node] == counter[node] -> what : JUDGED)
}

#define GIVES_WAY(by) /* change.cpp: primary_gives_way */ \
	(PRIMARY(newest[by]) == NOBODY || PRIMARY(newest[by]) == by || \
	 !HAS(group[by], PRIMARY(newest[by])))
#define NOT_ALLOWED 255

/* change.cpp: the record after what the node proposes. */
inline judge(node)
{
	best = NOT_ALLOWED;
	if
	:: proposes[node] == LEAVE_PEER && PRIMARY(newest[node]) == node &&
	   IN_SYNC(newest[node]) != 1 << (1 - node) -> best = RECORD(1 << node, node)
	:: proposes[node] == LEAVE_SELF && IN_SYNC(newest[node]) == 3 ->
		best = RECORD(1 << (1 - node), PRIMARY(newest[node]))
	:: proposes[node] == JOIN_PEER && HAS(IN_SYNC(newest[node]), node) &&
	   (PRIMARY(newest[node]) == node || PRIMARY(newest[node]) == NOBODY) ->
		best = RECORD(3, PRIMARY(newest[node]))
	:: proposes[node] == CLAIM && HAS(IN_SYNC(newest[node]), node) && GIVES_WAY(node) ->
		best = RECORD(IN_SYNC(newest[node]), node)
	:: proposes[node] == CLAIM_ALONE && HAS(IN_SYNC(newest[node]), node) && GIVES_WAY(node) ->
		best = RECORD(1 << node, node)
	:: proposes[node] == RESIGN && PRIMARY(newest[node]) == node ->
		best = RECORD(IN_SYNC(newest[node]), NOBODY)
	:: else -> violated("VIOLATED: a daemon proposes for ever what is not allowed\n")
	fi
}

/* corosync puts the node's proposal in its place among all messages, and all members judge
 * it alike. Who does not hear the node any more misses it. */
inline order(node)
{
	judge(node);
	members = group[node]; high = view[node]; i = 0;
	do
	:: i < NODES ->
		if
		:: group[i] == members && view[i] == high && HEARS(i, node) && !hole[i] ->
			counter[i]++; newest[i] = best; copies[i] = 0;
			if
			:: i < DATA_NODES && (i == node || proposes[i] != NOTHING) -> proposes[i] = JUDGED
			:: else
			fi
		:: group[i] == members && view[i] == high && !HEARS(i, node) -> hole[i] = KEPT(ONE_ORDER)
		:: else
		fi;
		i++
	:: else -> break
	od;
	members = 0; high = 0; best = 0; i = 0;
	voter_keeps_newest()
}

/* --- what a daemon does with it --- */

#define OPENS(node) (phase[node] == PROMISED && (DECISIVE(node, promises[node]) || !KEPT(PROMISE)))

proctype ledger(byte n)
{
end:	do
	:: d_step { up[n] && !IS_SETTLED(HEARD(n)) ->
		printf("daemon %d: the configuration is %d\n", n, HEARD(n));
		configure(n) }
	:: d_step { phase[n] == PROMISING ->
		printf("daemon %d: promises the view\n", n);
		promise(n) }
	:: d_step { OPENS(n) ->
		printf("daemon %d: the view is open, record %d\n", n, newest[n]);
		phase[n] = OPEN; promises[n] = 0; steady[n] = NODES == 2;
#if DEVICE
		if
		:: group[n] == ALL_NODES -> /* common_view_opened */
#if DEVICE == 2
			may_fence[n] = offers[n];
			in_time[n] = in_time[n] || group[PEER(n)] == ALL_NODES; /* was_in_contact */
#endif
			may_take_vote[n] = offers[n] && unbroken[n]; uses_device[n] = offers[n]
		:: else
		fi;
#endif
		keep_newest(n) }
	:: d_step { phase[n] == OPEN && at_counter[n] != counter[n] ->
		printf("daemon %d: record %d is on disk\n", n, newest[n]);
		keep_newest(n) }
	:: d_step { COMMITTED(n) && !votes[n] ->
		printf("daemon %d: has its state again, and votes\n", n);
		votes[n] = true }
	od
}
