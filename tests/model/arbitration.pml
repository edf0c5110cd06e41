/* The arbitration of Lockstep: who may be primary, whose disk counts, when a frozen Primary
 * goes on.
 *
 * What is modelled is what daemon/arbiter does, whose functions are named at the steps, together
 * with corosync, the engines, and whatever may happen to them. Each step of a process is one
 * event that is handled without interruption, as in the daemon; every order of them is tried.
 *
 *   state.pml             what there is
 *   ledger.pml            views, promises, commits, the judging of proposals
 *   engine.pml            writes, reads and their lease, fence-peer, resync
 *   resource_arbiter.pml  what a daemon wants of the record, and of its engine
 *   this file             what may fail, what must hold
 *
 * One resource is enough. Records are judged and committed one by one; what resources share is
 * the view, the votes and the nodes. So all that another one can do to this one is to have a
 * node turned off, which may happen here at any time anyway, and to delay a store or the return
 * of a vote, which are steps of their own here and come as late as they like.
 *
 * README.md says how to run it, and what was found.
 */

/* --- what a run looks at: -DNAME=VALUE --- */

#ifndef NODES
#define NODES 3            /* 2: both with disks, and a device that turns a node off */
#endif
#ifndef DEVICE
#define DEVICE 0           /* 1, with two nodes: they also have corosync's quorum device;
                              2: and their fencing devices decide beside it */
#endif
#define DATA_NODES 2
#ifndef FAULTS
#define FAULTS 2           /* at most so many, */
#endif
#ifndef KINDS
#define KINDS ANY          /* of these kinds */
#endif
#ifndef AT
#define AT 7               /* and on these nodes: a set of bits */
#endif
#define GROUP     1        /* corosync: a node hears nobody */
#define LINK      2
#define NODE      4
#define DAEMON    8
#define ENGINE   16
#define DISK     32
#define STATE    64        /* a node dies, and comes back without the daemon's state */
#define BY_HAND 128        /* drbdadm secondary, drbdadm primary */
#define FORCE   256        /* drbdadm primary --force, without a peer */
#define NO_LINK 512        /* the link is lost, and nobody mends it */
#define ANY    1023
#if NODES == 2
#define POSSIBLE (ANY - STATE) /* the only other vote is not enough to give it back */
#else
#define POSSIBLE ANY
#endif
#ifndef LEAST
#define LEAST GOOD         /* with such a disk a member of the set may be promoted */
#endif

/* A rule that is left out, by name. Each of them is needed: trails.tsv. */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define KEPT(rule) (WITHOUT != rule)
#define MAJORITY      1    /* a version takes effect when a majority has it on disk */
#define VIEW_FIRST    2    /* versions are compared by view, then by counter */
#define PROMISE       3    /* a view opens when a majority has promised it on disk */
#define LINK_DROP     4    /* nobody takes over beside a link that stands: it is dropped first */
#define LEASE_START   5    /* a lease runs from the sending of the question */
#define LEASE_WAIT    6    /* who takes over waits until it has run out */
#define OWN_LOOK      7    /* a peer is put back after a look at the engine, not by a handler */
#define FRESH_ANSWER  8    /* a version that was committed after it asked answers fence-peer */
#define ONE_LOSS      9    /* an answer counts for the loss that was asked about */
#define LOST_DISK    10    /* a Primary asks also when the peer's disk is lost, not the link */
#define AMNESIA      11    /* who has lost its state does not vote */
#define SYNC_TARGET  12    /* a Primary does not become sync target */
#define PATIENCE     13    /* fence-peer waits for a majority */
#define ONE_ORDER    14    /* who misses a message gets no later one of that configuration */
#define NO_GAP       15    /* the quorum device counts only without a gap since the common view */
#define ONE_METHOD   16    /* fencing does not decide in a view that uses the quorum device */

#define STORED_RIGHT 17    /* a node that has gone on alone stores that right */
#define RIGHT_ENDS   18    /* it deletes the right with its promise of a common view */
#define IN_TIME      19    /* fencing replaces the device's vote only within a limit */
#define VOTE_WAITS   20    /* the vote counts only after that limit, or after a fencing */

#define violated(what) printf(what); assert(false)

#include "state.pml"

#if DEVICE
inline note_gap(node)
{
	unbroken[node] = false; may_take_vote[node] = false
}
#endif

/* The handlers connect again to the next one, which knows of no record yet. */
inline stop_daemon(node)
{
	up[node] = false; group[node] = 0; steady[node] = false; sure_off[node] = false;
	forget_view(node);
#if DEVICE
	note_gap(node); offers[node] = false; has_vote[node] = false; uses_device[node] = false;
#endif
#if DEVICE == 2
	may_fence[node] = false; in_time[node] = false;
#endif
	if
	:: node < DATA_NODES ->
		wanted[node] = false;
		asks[node] = (asks[node] == ASKED -> ASKED_BEFORE : asks[node])
	:: else
	fi
}

#include "ledger.pml"
#include "engine.pml"
#include "resource_arbiter.pml"

/* --- what must hold --- */

/* A node that completes reads or writes has every write that was acknowledged, and its users have
 * seen all of them; and one disk has them all. */
#define LACKS_A_WRITE(node) (READS(node) && misses[READS_FROM(node)] && !forced[node])
#define IS_OUTRUN(node)     (READS(node) && outrun[node] && !forced[node])

/* When nothing more happens there is a Primary whose writes go on, and both disks are in sync
 * again. With a link that nobody mends there is one if a member of the set has a good disk. */
#define WORKS(node)   (READS(node) && (peer_out[node] || disk[PEER(node)] == GOOD))
#define IS_GOOD(node) (disk[node] == GOOD && !misses[node])
#define IS_FIT(node)  (MEMBER(node) && disk[node] >= LEAST)
#define IS_WELL \
	(link_is_dead -> WORKS(0) || WORKS(1) || !(IS_FIT(0) || IS_FIT(1)) \
	               : (WORKS(0) || WORKS(1)) && ARE_LINKED && IS_GOOD(0) && IS_GOOD(1))

/* --- what may fail --- */

#define MAY_FAIL(kind)     (faults < FAULTS && ((kind) & (KINDS) & POSSIBLE) != 0)
#define MAY_FAIL_AT(kind, node) (MAY_FAIL(kind) && HAS(AT, node))
/* Two states that are lost at a time are for a person to decide. */
#define ALL_VOTE (votes[0] && votes[1] && votes[NODES - 1])

inline lose_state(node)
{
	promised[node] = 0; at_view[node] = 0; at_counter[node] = 0; record[node] = 0;
	votes[node] = false
}

inline stop_node(node)
{
	stop_daemon(node);
	if
	:: node < DATA_NODES -> stop_engine(node)
	:: else
	fi
}

proctype node(byte n)
{
end:	do
	:: d_step { MAY_FAIL_AT(GROUP, n) && cut == 0 ->
		printf("FAULT: node %d hears nobody\n", n);
		faults++; cut = n + 1 }
	:: d_step { MAY_FAIL_AT(NODE, n) && up[n] ->
		printf("FAULT: node %d dies\n", n);
		faults++; stop_node(n) }
	:: d_step { MAY_FAIL_AT(STATE, n) && up[n] && ALL_VOTE ->
		printf("FAULT: node %d dies, and loses the state of its daemon\n", n);
		faults++; stop_node(n); lose_state(n) }
	:: d_step { MAY_FAIL_AT(DAEMON, n) && up[n] ->
		printf("FAULT: the daemon of node %d dies\n", n);
		faults++; stop_daemon(n) }
	:: d_step { !up[n] ->
		printf("daemon %d: starts\n", n);
		up[n] = true }
#if NODES == 2
	/* arbiter.cpp, fence_to_decide: for whatever resource needs it. */
	:: d_step { up[n] && phase[n] == MINORITY && group[n] == 1 << n && steady[n] && !sure_off[n] &&
	            (ALLOWS_FENCING(n) || DEVICE == 2) &&
	            !HEARS(n, PEER(n)) ->
		printf("daemon %d: has the other node turned off\n", n);
		stop_node(PEER(n));
		sure_off[n] = true;
#if DEVICE == 2
		has_vote[n] = has_vote[n] || (may_fence[n] && (in_time[n] || !KEPT(IN_TIME)));
#endif
		configure(n) }
	:: d_step { is_sole[n] && up[n] && group[n] == 1 << n && phase[n] == MINORITY ->
		violated("VIOLATED: a survivor has lost its majority\n") }
#endif
#if DEVICE
	/* The device knows no record. It may vote for either node that is alone, after the other has
	 * lost its quorum or its connection; it also changes its mind when that one has died. */
	:: d_step { up[n] && phase[n] == MINORITY && group[n] == 1 << n && !HEARS(n, PEER(n)) &&
	            reaches[n] && favours != n + 1 ->
		printf("the quorum device votes for node %d\n", n);
		favours = n + 1; note_gap(PEER(n));
		has_vote[n] = has_vote[n] || (DEVICE == 1 && (may_take_vote[n] || !KEPT(NO_GAP)));
		configure(n) }
#if DEVICE == 2
	/* Time is not modelled, only this order: the wait of one node outlasts the other's limit. */
	:: d_step { in_time[n] && !HEARS(n, PEER(n)) ->
		printf("daemon %d: it is too late for a fencing to count\n", n);
		in_time[n] = false }
	:: d_step { up[n] && phase[n] == MINORITY && group[n] == 1 << n && favours == n + 1 &&
	            may_take_vote[n] && !has_vote[n] &&
	            (sure_off[n] || !in_time[PEER(n)] || !KEPT(VOTE_WAITS)) ->
		printf("daemon %d: takes the vote\n", n);
		has_vote[n] = true;
		configure(n) }
#endif
	:: d_step { MAY_FAIL_AT(GROUP, n) && reaches[n] ->
		printf("FAULT: node %d loses the quorum device\n", n);
		faults++; reaches[n] = false; note_gap(n); renews[n] = true }
	:: d_step { !reaches[n] ->
		printf("node %d: reaches the quorum device again\n", n);
		reaches[n] = true; renews[n] = true }
	:: d_step { renews[n] && up[n] && HEARD(n) == ALL_NODES ->
		printf("daemon %d: forms a new view\n", n);
		configure(n) }
#endif
	od
}

proctype data_node(byte n)
{
end:	do
	:: d_step { LACKS_A_WRITE(n) ->
		violated("VIOLATED: a node serves without a write that was acknowledged\n") }
	:: d_step { IS_OUTRUN(n) ->
		violated("VIOLATED: a node serves users who know old data\n") }
	:: d_step { MAY_FAIL_AT(ENGINE, n) && runs[n] ->
		printf("FAULT: the engine of node %d dies\n", n);
		faults++; stop_engine(n) }
	:: d_step { MAY_FAIL_AT(DISK, n) && runs[n] && disk[n] != GONE ->
		printf("FAULT: node %d loses its disk\n", n);
		faults++; lose_disk(n) }
	:: d_step { MAY_FAIL_AT(BY_HAND, n) && primary[n] ->
		printf("BY HAND: node %d is demoted\n", n);
		faults++; demote(n) }
	:: d_step { MAY_FAIL_AT(BY_HAND, n) && !primary[n] && !primary[PEER(n)] && ARE_LINKED &&
	            disk[n] == GOOD ->
		printf("BY HAND: node %d is promoted\n", n);
		faults++; primary[n] = true;
		ask_if_needed(n) }
	/* The engine waits for the peer's read lease also then: pair/promotion.cpp. */
	:: d_step { MAY_FAIL_AT(FORCE, n) && runs[n] && !primary[n] && disk[n] != GONE && !linked[n] &&
	            lease[PEER(n)] == NO_LEASE ->
		printf("BY HAND: node %d is promoted by force\n", n);
		faults++; primary[n] = true; forced[n] = true; disk[n] = GOOD; peer_out[n] = true }
	/* From here on it is a primary like any other. */
	:: d_step { forced[n] && KNOWS(n) && HOLDS(n) && MEMBER(n) ->
		printf("node %d: the record has it as primary\n", n);
		forced[n] = false }
	od
}

proctype between()
{
end:	do
	:: d_step { misses[0] && misses[1] ->
		violated("VIOLATED: no disk has all writes that were acknowledged\n") }
	:: d_step { CAN_MEET ->
		printf("the engines meet\n");
		meet() }
	:: d_step { MAY_FAIL(LINK) && link ->
		printf("FAULT: the link is cut\n");
		faults++; link = false }
	:: d_step { MAY_FAIL(NO_LINK) && link ->
		printf("FAULT: the link is cut for good\n");
		faults++; link = false; link_is_dead = true }
	:: d_step { !link && !link_is_dead ->
		printf("the link is mended\n");
		link = true }
	/* Somebody has noticed: what is not noticed is sent again by corosync, and nobody misses it. */
	:: d_step { cut != 0 && (group[0] != ALL_NODES || group[1] != ALL_NODES ||
	                         group[NODES - 1] != ALL_NODES) ->
		printf("corosync is whole again\n");
		cut = 0 }
	od
}

init
{
	byte n;
	d_step {
		do
		:: n < NODES ->
			up[n] = true; group[n] = ALL_NODES; phase[n] = OPEN; view[n] = 1; copies[n] = ALL_NODES;
			newest[n] = RECORD(3, 0); steady[n] = NODES == 2;
			promised[n] = 1; at_view[n] = 1; record[n] = RECORD(3, 0); votes[n] = true;
#if DEVICE
			reaches[n] = true; may_take_vote[n] = true; uses_device[n] = true;
#endif
#if DEVICE == 2
			may_fence[n] = true; in_time[n] = true;
#endif
			n++
		:: else -> break
		od;
		n = 0;
		do
		:: n < DATA_NODES -> runs[n] = true; disk[n] = GOOD; linked[n] = true; n++
		:: else -> break
		od;
		n = 0;
		link = true; primary[0] = true; lease[0] = (KEPT(LEASE_START) -> LEASE : NO_LEASE)
	}
	atomic {
		do
		:: n < NODES ->
			run ledger(n); run node(n);
			if
			:: n < DATA_NODES -> run resource_arbiter(n); run engine(n); run data_node(n)
			:: else
			fi;
			n++
		:: else -> break
		od;
		n = 0;
		run between()
	}
	timeout;
	if
	:: !IS_WELL -> violated("VIOLATED: the service does not return\n")
	:: else
	fi
}
