/* The remote activity log of kernel/replica/core/peer/remote_log.hpp: a Primary, its peer, and an
 * ordered link that may break at any time. Each extent has one block.
 *
 * The Primary may lose power after any step, and keeps then any part of its cache and of the writes
 * under way. So in every state: if its disk names the peer, and the peer holds the log, the log has
 * each block that may differ.
 *
 * -DWITHOUT=RULE leaves one rule out. */

#define WAIT_FOR_RECEIPT 1
#define FLUSH_BEFORE_FORGET 2
#define FLUSH_BEFORE_NAMING 3
#define UNNAME_BEFORE_ALONE 4
#define LOG_RECENT_EXTENT 5
#define DROP_AT_LATER_WRITE 6

#define WRITES 4
#define NONE 9

mtype = { DATA, START, FORGET, OFF, STARTING, ACTIVE, CLOSED };
chan link = [WRITES + 2] of { mtype, byte };

/* Writes are numbered from 1. */
byte block[WRITES + 1];
byte awaited[WRITES + 1]; /* the receipt that a write needs */
bool begun[WRITES + 1];   /* on the Primary's disk */
bool durable[WRITES + 1];
bool at_peer[WRITES + 1];

mtype log = OFF;
bool named, up = true, reconnected;
byte sent, started_at, receipt, recent = NONE, recent_by;

bool held;
byte forgotten, logged, peer_recent = NONE;

#define may_differ(w) (w <= sent && (begun[w] || at_peer[w]) && !(durable[w] && at_peer[w]))
#define in_log(w) ((w > forgotten && w <= logged) || (block[w] == peer_recent && WITHOUT != LOG_RECENT_EXTENT))
#define covered(w) (!may_differ(w) || in_log(w))
#define complete(w) (w > sent || (begun[w] && at_peer[w]))
#define may_begin(w) (w <= sent && !begun[w] && \
    (log == OFF || (log == STARTING && w <= started_at) || WITHOUT == WAIT_FOR_RECEIPT || \
     (awaited[w] != 0 && awaited[w] <= receipt) || (log == CLOSED && WITHOUT == UNNAME_BEFORE_ALONE)))

inline write(b) {
    sent++;
    block[sent] = b;
    if
    :: log == STARTING || log == ACTIVE ->
        if :: recent != b -> recent = b; recent_by = sent :: else fi;
        awaited[sent] = recent_by
    :: else
    fi;
    if :: up -> link!DATA, sent :: else fi
}

active proctype nodes() {
    byte n;
end:
    do
    :: atomic {
        if
        :: sent < WRITES -> if :: write(0) :: write(1) fi
        :: may_begin(1) -> begun[1] = true
        :: may_begin(2) -> begun[2] = true
        :: may_begin(3) -> begun[3] = true
        :: may_begin(4) -> begun[4] = true
        :: log == OFF && up && !reconnected && started_at == 0 && sent > 0 ->
            log = STARTING; started_at = sent; link!START, sent
        :: (log == STARTING || log == ACTIVE) && up && held && empty(link) ->
            /* One round: a flush, and then the order to forget the completed writes. */
            n = 0;
            do :: n < sent && complete(n + 1) -> n++ :: else -> break od;
            if
            :: n >= started_at ->
                if :: log == ACTIVE -> link!FORGET, n :: else fi;
                do
                :: n > 0 && WITHOUT != (log == ACTIVE -> FLUSH_BEFORE_FORGET : FLUSH_BEFORE_NAMING) ->
                    durable[n] = true; n--
                :: else -> break
                od;
                log = ACTIVE; named = true
            :: else
            fi
        :: link?DATA, n ->
            at_peer[n] = true;
            if
            :: held && !reconnected -> logged = n; peer_recent = block[n]
            :: held && reconnected -> held = (WITHOUT == DROP_AT_LATER_WRITE)
            :: else
            fi
        :: link?START, n -> held = true; forgotten = n; logged = n
        :: link?FORGET, n -> forgotten = n
        :: up && !reconnected && receipt < logged -> receipt = logged
        :: up && !reconnected ->
            up = false;
            do :: link?_, _ :: empty(link) -> break od;
            log = (log == ACTIVE -> CLOSED : OFF)
        :: !up -> up = true; reconnected = true
        :: log == CLOSED -> named = false; log = OFF
        fi;
        n = 0;
        if
        :: named && held && !(covered(1) && covered(2) && covered(3) && covered(4)) ->
            printf("VIOLATED: the disks may differ outside the log\n");
            assert(false)
        :: else
        fi
    }
    od
}
