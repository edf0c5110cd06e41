/* The election, replica set, tie-breaker, read lease and voter changes of kernel/replica/mesh.
 *
 * DISKS     mask of the nodes with a disk; the other nodes below NODES are tie-breakers
 * FOUNDERS  mask of the first voters; the other nodes are being added
 * FAULTS    partitions and restarts; one partition may cut any set of followers off
 * WITHOUT   the rule that is left out
 *
 * A follower that loses its Primary knows so at once, and the Primary notices at any later time.
 * Each member stores a generation in a step of its own. An election and a resync are single steps. */
#define MAJORITY 1
#define NEW_GENERATION 2
#define TWO_GENERATIONS 3
#define READ_LEASE 4
#define LEASE_WAIT 5
#define RESTART_WAIT 6
#define TIE_BREAKER_LEARNS 7
#define SOLE_AFTER_COMMIT 8
#define SOLE_ENDS 9
#define VOTER_SET 10
#define JOINT_QUORUM 11
#define NO_VOTE_WITHOUT_DISK 12
#define TWO_AFTER_LOSS 13
#define TIE_BREAKER_LAST 14
#define SOLE_NEEDS_PRIMARY 15
#define ON(rule) (WITHOUT != rule)

#define NONE 7
#define ALL ((1 << NODES) - 1)
#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define COUNT(mask) (IN(0, mask) + IN(1, mask) + IN(2, mask) + IN(3, mask))
#define HALF(here, set) (2 * COUNT((here) & (set)) - COUNT(set))
#define WINS(here, set) (HALF(here, (set) & DISKS) > 0 || \
                         (HALF(here, (set) & DISKS) == 0 && HALF(here, (set) & ~DISKS) > 0))
#define QUORUM(p, here, g) (!ON(MAJORITY) || IN(p, sole & (here)) || (WINS(here, g.voters) && WINS(here, g.joining)))
#define WHERE(array, value) ((array[0] == value) | (array[1] == value) << 1 | \
                             (array[2] == value) << 2 | (array[3] == value) << 3)
#define FREE (WHERE(vote, NONE) & ALL)
#define UNBOUND(p) (ON(LEASE_WAIT) -> WHERE(granted, NONE) | WHERE(granted, p) : ALL)
#define COPIES(p) (members[p] & DISKS & ~detached)
#define FOLLOWERS(p) WHERE(vote, p)
#define CONFIRMED(p) (vote[p] == p && COPIES(p) && confirmed[p] == members[p] && QUORUM(p, members[p], offered[p]))
#define SERVES(p) (CONFIRMED(p) && owed[p] == 0)
#define CHANGES_VOTERS(p) (offered[p].voters != (offered[p].joining | members[p]))

typedef generation {
    byte number; /* four times the count, plus the id of its maker */
    byte voters;
    byte joining /* the next set */
};

generation stored[4];  /* by node; a tie-breaker keeps it in memory */
byte vote[4] = NONE;   /* a Primary votes for itself */
byte granted[4] = NONE;
byte current;          /* disks with every acknowledged write */
byte informed;         /* all disks, and the tie-breakers that know the newest generation */
byte sole;             /* disks that need no other vote */
byte detached;
byte faults;

generation offered[4]; /* by Primary */
byte members[4];
byte confirmed[4];
byte owed[4];          /* generations */
byte leases[4];
byte outrun;           /* Primaries that lack a write of another */

hidden byte i, best;

inline copy(to, from) {
    to.number = from.number; to.voters = from.voters; to.joining = from.joining
}

inline require(condition) {
    if
    :: condition
    :: else -> printf("VIOLATED: a node serves without a write that was acknowledged\n"); assert(false)
    fi
}

/* Of equal generations, a disk's. */
inline find_newest(among) {
    best = NONE;
    for (i : 0 .. NODES - 1) {
        if
        :: IN(i, among) && (best == NONE || stored[i].number + IN(i, DISKS) > stored[best].number) -> best = i
        :: else
        fi
    }
    skip
}

inline resync(to, from) {
    copy(stored[to], stored[from]);
    if
    :: to != from && IN(to, DISKS) ->
        current = current & ~BIT(to) | IN(from, current) << to;
        sole = sole & ~BIT(to) & ~(ON(SOLE_ENDS) << from)
    :: else
    fi
}

inline elect(p, side) {
    find_newest(side);
    if
    :: IN(best, DISKS) && stored[best].number > 0 && QUORUM(p, side, stored[best]) ->
        printf("node %d is promoted by the nodes %d, with the data of node %d\n", p, side, best);
        for (i : 0 .. NODES - 1) {
            if
            :: IN(i, side) -> vote[i] = p; granted[i] = NONE; resync(i, best)
            :: else
            fi
        }
        copy(offered[p], stored[best]);
        members[p] = side; confirmed[p] = side;
        owed[p] = 1 + ON(TWO_GENERATIONS)
    :: else
    fi
}

inline learn(n, seen) {
    find_newest(seen);
    if
    :: stored[best].number > 0 && (!ON(TIE_BREAKER_LEARNS) ||
           (HALF(seen, stored[best].voters & DISKS) > 0 && HALF(seen, stored[best].joining & DISKS) > 0)) ->
        printf("tie-breaker %d has seen the disks %d\n", n, seen);
        copy(stored[n], stored[best]); informed = informed | BIT(n)
    :: else
    fi
}

inline cut_off(lost) {
    for (i : 0 .. NODES - 1) {
        vote[i] = (IN(i, lost) -> NONE : vote[i])
    }
    detached = detached & ~lost
}

inline next_generation(p) {
    offered[p].number = (offered[p].number / 4 + 1) * 4 + p;
    confirmed[p] = 0;
    printf("node %d offers generation %d, voters %d and %d\n", p, offered[p].number, offered[p].voters, offered[p].joining)
}

#define ON_SET(set) \
    :: d_step { set <= ALL && IN(p, set) && (set & FREE & informed & UNBOUND(NONE)) == set -> elect(p, set) } \
    :: d_step { !IN(p, informed) && (set & DISKS) == set -> learn(p, set) } \
    :: d_step { faults < FAULTS && !IN(p, set) && (set & FOLLOWERS(p)) == set -> \
        printf("the nodes %d lose node %d\n", set, p); faults++; cut_off(set) }

#define ON_NODE(n) \
    :: d_step { IN(n, members[p] & FOLLOWERS(p) & ~confirmed[p]) && (IN(n, COPIES(p)) || confirmed[p] & COPIES(p)) && \
                (IN(n, DISKS) || !ON(TIE_BREAKER_LAST) || (COPIES(p) & ~confirmed[p]) == 0) -> \
        printf("node %d confirms generation %d\n", n, offered[p].number); \
        confirmed[p] = confirmed[p] | BIT(n); \
        if :: IN(n, detached) :: else -> copy(stored[n], offered[p]) fi } \
    :: d_step { IN(n, members[p] & ~FOLLOWERS(p)) -> \
        printf("node %d drops node %d\n", p, n); \
        members[p] = members[p] & ~BIT(n); confirmed[p] = confirmed[p] & ~BIT(n); leases[p] = leases[p] & ~BIT(n); \
        owed[p] = (!QUORUM(p, members[p], offered[p]) -> 1 + ON(TWO_GENERATIONS) : \
                   (owed[p] < 2 && IN(n, DISKS) && ON(NEW_GENERATION) -> 1 + ON(TWO_AFTER_LOSS) : owed[p])) } \
    :: d_step { IN(n, FREE & informed & UNBOUND(p) & ~members[p]) && COPIES(p) & confirmed[p] & FOLLOWERS(p) && \
                stored[n].number <= offered[p].number -> \
        printf("node %d joins node %d\n", n, p); \
        find_newest(COPIES(p) & confirmed[p] & FOLLOWERS(p)); resync(n, best); \
        vote[n] = p; members[p] = members[p] | BIT(n); confirmed[p] = BIT(n) & DISKS | BIT(best) } \
    :: d_step { IN(p, FREE & DISKS) && IN(n, FREE & DISKS) && stored[n].number > stored[p].number -> \
        printf("node %d resyncs from node %d\n", p, n); resync(p, n) }

proctype node(byte p) {
    byte lost;
end:
    do
    ON_SET(1) ON_SET(2) ON_SET(3) ON_SET(4) ON_SET(5) ON_SET(6) ON_SET(7)
    ON_NODE(0) ON_NODE(1) ON_NODE(2)
#if NODES > 3
    ON_SET(8) ON_SET(9) ON_SET(10) ON_SET(11) ON_SET(12) ON_SET(13) ON_SET(14) ON_SET(15)
    ON_NODE(3)
#endif
    :: d_step { CONFIRMED(p) && owed[p] > 0 -> owed[p]--; next_generation(p) }
    :: d_step { SERVES(p) && CHANGES_VOTERS(p) ->
        if
        :: offered[p].voters != offered[p].joining -> offered[p].voters = offered[p].joining
        :: else ->
            offered[p].joining = offered[p].voters | members[p];
            offered[p].voters = (ON(JOINT_QUORUM) -> offered[p].voters : offered[p].joining)
        fi;
        next_generation(p) }
    :: d_step { (SERVES(p) || (!ON(SOLE_AFTER_COMMIT) && CONFIRMED(p))) && (members[p] & DISKS) == BIT(p) && !IN(p, sole) ->
        printf("node %d has the only current disk\n", p); sole = sole | BIT(p) }
    :: d_step { SERVES(p) && (COPIES(p) & ~FOLLOWERS(p)) == 0 ->
        printf("node %d completes a write on the disks %d\n", p, COPIES(p));
        require((COPIES(p) & ~current) == 0 && !IN(p, outrun));
        current = COPIES(p);
        for (i : 0 .. NODES - 1) {
            outrun = outrun | (i != p && vote[i] == i) << i
        }
        skip }
    :: d_step { SERVES(p) && COPIES(p) & FOLLOWERS(p) &&
                (!ON(READ_LEASE) || QUORUM(p, leases[p] | BIT(p), offered[p])) ->
        printf("node %d completes a read\n", p);
        require((COPIES(p) & FOLLOWERS(p) & ~current) == 0) }
    :: d_step { SERVES(p) && FOLLOWERS(p) & ~BIT(p) & ~leases[p] ->
        printf("node %d renews its leases\n", p);
        leases[p] = leases[p] | FOLLOWERS(p) & ~BIT(p);
        for (i : 0 .. NODES - 1) {
            granted[i] = (vote[i] == p && i != p -> p : granted[i])
        }
        skip }
    :: d_step { vote[p] == NONE && granted[p] != NONE ->
        printf("the lease from node %d expires\n", p);
        leases[granted[p]] = leases[granted[p]] & ~BIT(p); granted[p] = NONE }
    :: d_step { faults < FAULTS && (vote[p] != NONE || IN(p, informed & ~DISKS)) ->
        printf("node %d restarts\n", p);
        faults++;
        lost = FOLLOWERS(p) | BIT(p); cut_off(lost); lost = 0;
        members[p] = 0; confirmed[p] = 0; owed[p] = 0; leases[p] = 0; outrun = outrun & ~BIT(p);
        offered[p].number = 0; offered[p].voters = 0; offered[p].joining = 0;
        granted[p] = (ON(RESTART_WAIT) -> granted[p] : NONE);
        informed = informed & ~BIT(p) | DISKS;
        stored[p].number = (IN(p, DISKS) -> stored[p].number : 0) }
    /* DRBD 9 does this. It is safe there, because its tie-breaker never restores a lost quorum. */
    :: d_step { !ON(SOLE_NEEDS_PRIMARY) && IN(p, FREE & current & ~sole) && sole == 0 &&
                QUORUM(p, BIT(p) | FREE & informed & UNBOUND(NONE) & ~DISKS, stored[p]) ->
        printf("node %d has quorum with a tie-breaker, and stops counting the other disk\n", p);
        sole = sole | BIT(p) }
    /* With the rule, a node whose disk fails is dropped like one that is cut off. */
    :: d_step { !ON(NO_VOTE_WITHOUT_DISK) && faults < FAULTS && IN(p, DISKS & ~detached) &&
                vote[p] != NONE && vote[p] != p ->
        printf("the disk of node %d is detached until it loses its Primary\n", p);
        faults++; detached = detached | BIT(p); owed[vote[p]] = 2 }
    od
}

init {
    byte n;
    d_step {
        for (i : 0 .. NODES - 1) {
            stored[i].number = 4 * IN(i, FOUNDERS);
            stored[i].voters = (ON(VOTER_SET) -> FOUNDERS : ALL);
            stored[i].joining = stored[i].voters
        }
        current = FOUNDERS & DISKS;
        informed = FOUNDERS | DISKS;
        elect(0, FOUNDERS);
        owed[0] = 0;
        /* Without the rule, only this node has not yet read the new configuration. */
        offered[0].voters = FOUNDERS; offered[0].joining = FOUNDERS
    }
    atomic {
        for (n : 0 .. NODES - 1) {
            run node(n)
        }
    }
}
