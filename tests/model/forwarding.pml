/* A further Primary writes 1, 2 and 3 to one block, each after the reply to the one before
 * (kernel/replica/mesh/common/forwarding.hpp). Either Primary can die or be isolated between any two steps.
 *
 * mesh.pml shows that only one leader serves at a time. Here the replica set is therefore one disk with
 * a cache, and an election is one step. -DWITHOUT=RULE leaves a rule out. */

#define DURABLE_REPLY 1 /* the leader makes a forwarded write durable before it replies */
#define GRANT_WAITS 2   /* a new connection gets no grant while a request of an earlier one is open */
#define DEMOTION_DRAINS 3 /* a leader ends its open requests before it is demoted */
#define RULE(name) (WITHOUT != name)

byte cached, stored, acknowledged;
byte request, reply; /* on the link; 0: none */
byte open, orphan;   /* at the first leader: of this connection, and of an earlier one */
bool linked = true, first_leads = true, second_runs = true;
bool granted, sent, second_leads;
byte faults;

inline lose_link() {
    orphan = (open != 0 -> open : orphan);
    open = 0; request = 0; reply = 0;
    linked = false; granted = false; sent = false
}

inline write(value) {
    cached = value;
    stored = (RULE(DURABLE_REPLY) -> value : stored)
}

active proctype cluster() {
end:
    do
    :: d_step { linked && first_leads && !granted && (orphan == 0 || !RULE(GRANT_WAITS)) -> granted = true }
    :: d_step { second_runs && granted && !sent && acknowledged < 3 -> request = acknowledged + 1; sent = true }
    :: d_step { request != 0 -> open = request; request = 0 }
    :: d_step { open != 0 -> write(open); reply = open; open = 0 }
    :: d_step { orphan != 0 -> printf("an old request writes %d\n", orphan); write(orphan); orphan = 0 }
    :: d_step { reply != 0 -> printf("%d is acknowledged\n", reply); acknowledged = reply; reply = 0; sent = false }
    :: d_step { !linked -> linked = true }
    :: d_step { first_leads && (open + orphan == 0 || !RULE(DEMOTION_DRAINS)) ->
                printf("the leader is demoted\n"); first_leads = false; lose_link() }
    :: d_step { !first_leads && !second_leads -> first_leads = true }
    :: d_step { second_runs && !first_leads -> second_leads = true }
    :: d_step { second_leads && acknowledged < 3 -> acknowledged++; cached = acknowledged; stored = cached }
    :: d_step { faults < FAULTS -> faults++; printf("the link fails\n"); lose_link() }
    :: d_step { faults < FAULTS && first_leads -> faults++; printf("the leader dies, or is replaced\n");
                lose_link(); orphan = 0; first_leads = false; cached = stored }
    :: d_step { faults < FAULTS && second_runs -> faults++; printf("the further Primary dies\n");
                lose_link(); second_runs = false; second_leads = false }
    :: d_step { cached < acknowledged ->
                printf("VIOLATED: a node serves without a write that was acknowledged\n"); assert(false) }
    od
}
