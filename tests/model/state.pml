/* What there is: two nodes with a disk each (0 and 1), a third one that only votes, the networks
 * between them. All of it is looked at and changed in steps; a step is never interrupted.
 */

/* --- the networks --- */

byte cut;                  /* corosync: 0: whole; 1 + n: node n hears nobody */
bool link;                 /* the replication link */
bool link_is_dead;         /* nobody will mend it */

/* --- a daemon: daemon/arbiter/ledger --- */

#define RECORD(set, primary) ((set) | (primary) << 2)
#define IN_SYNC(record)      ((record) & 3)
#define PRIMARY(record)      ((record) >> 2)
#define NOBODY 2           /* as primary */
#define HAS(set, node)     (((set) >> (node)) & 1)

bool up[NODES];            /* it runs */
byte group[NODES];         /* the members of its configuration; 0: alone */
byte phase[NODES];         /* of its view */
byte view[NODES];          /* 0: none */
byte promises[NODES];      /* who has told it of a promise for this view */
byte copies[NODES];        /* who has told it that the newest version is on disk */
byte counter[NODES];       /* of the newest version that was ordered in this view, */
byte newest[NODES];        /* and that version */
bool hole[NODES];          /* it misses a message: of this configuration it gets no more */
bool steady[NODES];        /* two nodes: it was in an open view since its start */
bool sure_off[NODES];      /* two nodes: it knows that the other one is off */

#if DEVICE                 /* daemon/arbiter/quorum_device */
byte favours;              /* 1 + the lone node that the device votes for; 0: none */
bool reaches[NODES];       /* it has a connection to the device */
bool renews[NODES];        /* that has changed, so it asks for a new common view */
bool offers[NODES];        /* both nodes offered the device for the view that it forms */
bool unbroken[NODES];
bool may_take_vote[NODES];
bool has_vote[NODES];
bool uses_device[NODES];   /* the opposite of allows_fencing */
#endif
#if DEVICE == 2
bool may_fence[NODES];     /* its fencing may replace the device's vote, */
bool in_time[NODES];       /* if it is confirmed while this holds */
#endif

#define MINORITY  0        /* or alone */
#define PROMISING 1
#define PROMISED  2
#define OPEN      3

/* On its disk. */
byte promised[NODES];      /* it takes nothing of a view below */
byte at_view[NODES];       /* of the version that is kept; 0: there is none */
byte at_counter[NODES];
byte record[NODES];
bool votes[NODES];         /* false: it has lost its state, and nobody gave it back yet */
#if NODES == 2
bool is_sole[NODES];       /* daemon/arbiter/sole_voter: its last promise was of a view of its own */
#endif

#define PEER(node)        (1 - (node))
#define MEMBER(node)      HAS(IN_SYNC(record[node]), node)
#define PEER_MEMBER(node) HAS(IN_SYNC(record[node]), PEER(node))
#define HOLDS(node)       (PRIMARY(record[node]) == node)

/* --- its part in the resource: daemon/arbiter/resource_arbiter --- */

byte proposes[DATA_NODES];
bool wanted[DATA_NODES];   /* to be primary: a wish that lasts until it is fulfilled or idle */

#define NOTHING     0
#define LEAVE_PEER  1      /* leave_set of the peer */
#define LEAVE_SELF  2
#define JOIN_PEER   3
#define CLAIM       4
#define CLAIM_ALONE 5
#define RESIGN      6
#define JUDGED      7      /* accepted, or void: its proposer has not got so far */

/* --- an engine --- */

bool runs[DATA_NODES];
bool primary[DATA_NODES];
byte disk[DATA_NODES];
bool linked[DATA_NODES];   /* as it sees it: one may notice later than the other */
bool barred[DATA_NODES];   /* StandAlone: it was told to drop the link, or has given up */
bool peer_out[DATA_NODES]; /* it goes on without the peer's disk; kept in its metadata */
byte lease[DATA_NODES];    /* to complete reads beside a peer that is in sync */
byte asks[DATA_NODES];     /* its fence-peer handler */

#define GONE       0       /* the disk */
#define BEHIND     1       /* Outdated, or Inconsistent */
#define CONSISTENT 2       /* attached without the peer: it may have gone on, or not */
#define GOOD       3       /* UpToDate */

#define NO_LEASE   0
#define ON_ITS_WAY 1       /* the answer by which it begins, where it begins by that */
#define LEASE      2

#define NOT_ASKED    0
#define ASKED        1
#define ASKED_BEFORE 2     /* the present version was committed: it may answer */
#define ANSWERED     3     /* the answer is on its way to the engine */
#define REFUSED      4     /* and nobody asks again */

/* --- what only the checks know --- */

/* Writes are not counted: one that both disks get changes nothing. Whether a disk lacks one that
 * was acknowledged is all that matters, so any number of them is covered. */
bool misses[DATA_NODES];
bool outrun[DATA_NODES];   /* somebody else went on while it was Primary: its users know old data */
bool forced[DATA_NODES];   /* promoted by force, at its administrator's risk */
byte faults;               /* that have happened */
bool finished[DATA_NODES]; /* a handler has said that a resync is finished, when that is believed */

/* Of one step only. */
byte i, best, high, members, low_view, low_counter;
