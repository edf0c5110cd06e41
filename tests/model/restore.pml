/* A machine that returns with an old state and an old disk: daemon/arbiter/restored_state.hpp, and
 * stored_right_wait in sole_voter.hpp. A replaced machine is an image that was taken at its death.
 *
 * Nodes 0 and 1 have disks. With NODES=3 a third one votes; with NODES=2 a quorum device or a
 * fencing decides. arbitration.pml has the promises and the engines; here a view opens in one step,
 * and ends the one before.
 *
 * What must hold: no node serves without an acknowledged write, and no node is taken for restored
 * that was not. The model leaves out what no rule can prevent, as doc/guarantees.md lists it:
 * - The image is older than a position that another node has stored.
 * - The restored node's first majority has such a node.
 * - A restored sole voter may serve alone while the other node is off. Only the views after their
 *   next meeting are checked then.
 */

#ifndef NODES
#define NODES 3
#endif
#define VIEWS   (NODES == 2 -> 5 : 4)
#define CHANGES 1
#define KEPT(rule) (WITHOUT != rule)
#define POSITIONS      1   /* a node that is behind a position that was seen is restored */
#define NO_VOTE        2   /* it does not vote */
#define LEAVES_SETS    3   /* the view takes it out of the in-sync set */
#define COUNTS_LATE    4   /* its position advances only when that is committed */
#define ALONE_STANDS   5   /* a view of one node does not advance its position */
#define OTHERS_RECORDS 6   /* the records of a restored node are ignored */
#define RIGHT_WAITS    7   /* after a start the stored right waits for the other node's answer */

#define violated(what) printf(what); assert(false)
#define HAS(set, node) (((set) >> (node)) & 1)
#define COUNT(set)     (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define VERSION(view, counter) ((view) * 4 + (counter))

/* On a node's disks. Only node 1 is restored, so only its position is followed. Two more entries
 * are its image, and an empty one. */
#define IMAGE   NODES
#define NOTHING (NODES + 1)
byte promised[NODES + 2], at[NODES + 2], in_sync[NODES + 2], position[NODES + 2];
byte seen[NODES + 2];
bool votes[NODES + 2], is_sole[NODES + 2], misses[NODES + 2];

/* The open view. */
byte members, voters, stored, newest, newest_set;

bool up[NODES];
byte steady;               /* two nodes: those that may still win since the last common view */
bool has_image, was_restored, is_astray;
byte i, best, high, restored, known;

#define COMMITTED (members != 0 && COUNT(stored & voters) >= (NODES == 3 -> 2 : COUNT(voters)))
#define SERVES(node) (COMMITTED && HAS(stored, node) && HAS(newest_set, node) && !is_astray)
#define KNOWS(node, than) (seen[node] > position[than])
#define IS_BEHIND      (KNOWS(0, 1) || KNOWS(NODES - 1, 1))
#define HAS_WITNESS(group) \
	((HAS(group, 0) && KNOWS(0, 1)) || KNOWS(1, 1) || (HAS(group, 2) && KNOWS(NODES - 1, 1)))

inline copy(to, from)
{
	promised[to] = promised[from]; at[to] = at[from]; in_sync[to] = in_sync[from];
	position[to] = position[from]; votes[to] = votes[from]; is_sole[to] = is_sole[from];
	misses[to] = misses[from]; seen[to] = seen[from]
}

/* state_exchange::merged, ledger::note_restored_members */
inline weigh(group)
{
	restored = 0; voters = 0; high = 0; best = NODES;
	for (i : 0 .. NODES - 1) { known = (HAS(group, i) && seen[i] > known -> seen[i] : known) }
	if
	:: HAS(group, 1) && position[1] < known && KEPT(POSITIONS) ->
		if
		:: !was_restored -> violated("VIOLATED: a node is wrongly taken for restored\n")
		:: else
		fi;
		restored = 2; seen[1] = known; votes[1] = !KEPT(NO_VOTE)
	:: else
	fi;
	for (i : 0 .. NODES - 1) {
		if
		:: HAS(group, i) ->
			voters = voters | votes[i] << i; high = (promised[i] > high -> promised[i] : high);
			if
			:: HAS(restored, i) && KEPT(OTHERS_RECORDS)
			:: else -> best = (best == NODES || at[i] > at[best] -> i : best)
			fi
		:: else
		fi
	}
}

inline form(group, may_be_alone)
{
	printf("the nodes %d meet\n", group);
	weigh(group);
	members = 0; stored = 0; newest = 0; newest_set = 0; is_astray = false;
	if
	:: high < VIEWS && (COUNT(voters) >= 2 || (voters != 0 && (may_be_alone))) ->
		members = group; newest = VERSION(high + 1, at[best] % 4);
		newest_set = (KEPT(LEAVES_SETS) -> in_sync[best] & ~restored : in_sync[best]);
		steady = 0;
		for (i : 0 .. NODES - 1) {
			if
			:: HAS(group, i) -> promised[i] = high + 1; is_sole[i] = voters == 1 << i
			:: else
			fi
		}
		printf("view %d opens, in sync %d\n", high + 1, newest_set)
	:: else -> voters = 0
	fi;
	i = 0; best = 0; high = 0; restored = 0; known = 0
}

/* ledger::save, and note_position of the other members, who also pass on what they have seen. */
inline store(node)
{
	at[node] = newest; in_sync[node] = newest_set; stored = stored | 1 << node;
	steady = (NODES == 2 && voters == 3 -> steady | 1 << node : steady);
	if
	:: node == 1 && (votes[node] || !KEPT(COUNTS_LATE)) && (COUNT(members) > 1 || !KEPT(ALONE_STANDS)) ->
		position[node] = newest
	:: else
	fi;
	for (i : 0 .. NODES - 1) {
		if
		:: HAS(members, i) && i != 1 && node == 1 -> seen[i] = newest
		:: HAS(members, i) && node != 1 && seen[i] > seen[node] -> seen[node] = seen[i]
		:: else
		fi
	}
	i = 0
}

inline stop(node)
{
	up[node] = false; steady = steady & ~(1 << node);
	if
	:: HAS(members, node) -> members = 0; voters = 0; stored = 0; is_astray = false;
		newest = 0; newest_set = 0
	:: else
	fi
}

proctype node(byte n)
{
end:	do
	:: d_step { HAS(members, n) && !HAS(stored, n) -> printf("node %d stores\n", n); store(n) }
	:: d_step { COMMITTED && HAS(stored, n) && !votes[n] ->
		printf("node %d votes again\n", n);
		votes[n] = true; position[n] = newest }
	:: d_step { n < 2 && SERVES(n) && misses[n] ->
		violated("VIOLATED: a node serves without a write that was acknowledged\n") }
	:: d_step { n < 2 && SERVES(n) && newest % 4 < CHANGES ->
		printf("node %d: the peer leaves the set, or joins it after a resync\n", n);
		newest++; stored = 0; newest_set = newest_set ^ 1 << (1 - n);
		misses[1 - n] = (newest_set == 3 -> misses[n] : misses[1 - n]) }
	:: d_step { n < 2 && SERVES(n) ->
		printf("node %d acknowledges a write\n", n);
		misses[IMAGE] = has_image; misses[1 - n] = misses[1 - n] || newest_set != 3 }
#if NODES == 2
	:: d_step { up[n] -> printf("node %d dies\n", n); stop(n) }
	:: d_step { !up[n] -> up[n] = true }
	:: d_step { up[n] && HAS(steady, n) -> form(1 << n, true) }
	:: d_step { up[n] && is_sole[n] && (!up[1 - n] || !KEPT(RIGHT_WAITS)) ->
		form(1 << n, true);
		is_astray = members == 2 && IS_BEHIND && !up[0] }
#else
	:: d_step { n == 1 || !IS_BEHIND || HAS_WITNESS(7 - (1 << n)) -> form(7 - (1 << n), false) }
#endif
	od
}

proctype world()
{
end:	do
	:: d_step { NODES == 3 -> form(7, false) }
	:: d_step { NODES == 2 && up[0] && up[1] -> form(3, is_sole[voters / 2 % 2]) }
	:: d_step { !has_image && !was_restored ->
		printf("an image of node 1 is taken\n");
		has_image = true; copy(IMAGE, 1) }
	:: d_step { has_image && (KNOWS(0, IMAGE) || KNOWS(NODES - 1, IMAGE)) ->
		printf("FAULT: node 1 is restored\n");
		stop(1); up[1] = true; copy(1, IMAGE); has_image = false; was_restored = true;
		copy(IMAGE, NOTHING) }
	od
}

init
{
	d_step {
		for (i : 0 .. NODES - 1) { up[i] = true; votes[i] = true; in_sync[i] = 3 }
		i = 0
	}
	atomic {
		run node(0); run node(1);
#if NODES == 3
		run node(2);
#endif
		run world()
	}
}
