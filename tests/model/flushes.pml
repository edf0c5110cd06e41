/* What a flush may leave out: stable acknowledgements (kernel/replica/core/peer/transfer_log.hpp) and the option
 * write-back (kernel/replica/core/application/write_back.hpp). A Primary, its peer, and one block for each write.
 *
 * The Primary may die after any step, and the peer may then lose power. So a flush may end only if the peer's stable
 * storage has each write that was reported before the flush began. A read must see each reported write, also if the
 * peer serves it.
 *
 * The peer's cache may be switched on at any time. The peer learns that only at a later attach.
 *
 * -DWITHOUT=RULE leaves one rule out. */

#define STABLE_HAS_FUA 1
#define SKIP_ONLY_STABLE 2
#define FLUSH_BEHIND_REPORTED 3
#define OVERLAP_WAITS 4
#define FAILURE_STICKS 5

#define WRITES 3

mtype = { UNUSED, SENT, WRITTEN, COMPLETE, FAILED, IDLE, BEGUN, ASKED, ANSWERED };

mtype phase[WRITES] = UNUSED;
bool reported[WRITES];      /* to the application */
bool stable[WRITES];        /* on the peer's disk */
bool called_stable[WRITES]; /* by the peer's acknowledgement */
bool covered[WRITES];       /* by the present flush */

mtype flush = IDLE;
bool has_cache, knows_of_cache, fails_all;

#define any(test) (test(0) || test(1) || test(2))
#define is_open(w) (reported[w] && (phase[w] == SENT || phase[w] == WRITTEN))
#define holds_flush(w) (covered[w] && is_open(w) && WITHOUT != FLUSH_BEHIND_REPORTED)
#define needs_barrier(w) (phase[w] == COMPLETE && !called_stable[w])
#define spares_barrier(w) (phase[w] == COMPLETE && called_stable[w])
#define is_lost(w) (covered[w] && !stable[w])

inline violated() {
    printf("VIOLATED: a write is missing that the application may rely on\n");
    assert(false)
}

inline step_of_write(w) {
    if
    :: phase[w] == UNUSED && !fails_all -> phase[w] = SENT
    :: phase[w] == SENT || phase[w] == WRITTEN -> reported[w] = true /* write-back */
    :: phase[w] == SENT ->
        phase[w] = WRITTEN;
        called_stable[w] = !knows_of_cache;
        stable[w] = !has_cache || (called_stable[w] && WITHOUT != STABLE_HAS_FUA)
    :: phase[w] == WRITTEN -> phase[w] = COMPLETE; reported[w] = true
    :: phase[w] == SENT -> /* on all disks */
        phase[w] = FAILED;
        fails_all = fails_all || (reported[w] && WITHOUT != FAILURE_STICKS)
    :: reported[w] && !fails_all && (!is_open(w) || WITHOUT == OVERLAP_WAITS) -> /* a read from the peer */
        if :: phase[w] == SENT || phase[w] == FAILED -> violated() :: else fi
    fi
}

active proctype nodes() {
    byte n;
end:
    do
    :: atomic {
        if
        :: step_of_write(0)
        :: step_of_write(1)
        :: step_of_write(2)
        :: has_cache = true
        :: knows_of_cache = has_cache
        :: flush == IDLE ->
            for (n : 0 .. WRITES - 1) { covered[n] = reported[n] }
            flush = BEGUN
        :: flush == BEGUN && !any(holds_flush) ->
            if
            :: any(needs_barrier) && !(WITHOUT == SKIP_ONLY_STABLE && any(spares_barrier)) -> flush = ASKED
            :: else -> flush = ANSWERED
            fi
        :: flush == ASKED ->
            for (n : 0 .. WRITES - 1) { stable[n] = stable[n] || phase[n] == WRITTEN || phase[n] == COMPLETE }
            flush = ANSWERED
        :: flush == ANSWERED ->
            if :: !fails_all && any(is_lost) -> violated() :: else fi;
            flush = IDLE
        fi;
        n = 0
    }
    od
}
