/* A simulated world: nodes, their network, clients, and a story of failures. One seed determines
 * everything.
 *
 * Time jumps from one event to the next. The same seed and options give the same sequence of
 * events. A hash of all events proves it.
 */
#ifndef TIERKV_TESTS_SIM_WORLD_H
#define TIERKV_TESTS_SIM_WORLD_H

#include "lib/random.h"
#include "lib/temp_folder.h"
#include "sim/sim_checks.h"
#include "sim/sim_counts.h"
#include "sim/sim_network.h"
#include "sim/sim_node.h"

#define SIM_NODES_MAX 7 /* Members and possible members */

/* Defects planted into the tested code, to prove that the checks find them. */
enum sim_defect {
    SIM_DEFECT_NONE,
    SIM_DEFECT_READ_WITHOUT_QUORUM,  /* A consistent read does not ask a majority */
    SIM_DEFECT_ANSWER_BEFORE_COMMIT, /* A write is acknowledged when it is only proposed */
    SIM_DEFECT_VOTE_NOT_STORED,      /* A vote does not survive a crash */
    SIM_DEFECT_ENTRIES_NOT_SYNCED,   /* Confirmed new entries do not survive a crash */
    SIM_DEFECT_ENTRY_SKIPPED,        /* A node does not carry out a committed entry */
    SIM_DEFECT_ENTRY_TWICE,          /* A node carries out an entry twice */
    SIM_DEFECT_READ_ELSEWHERE,       /* Another node than the asked one answers a read */
    SIM_DEFECT_TRUST_NOT_ENDED,    /* A node with a hanging Raft thread counts as leader for ever */
    SIM_DEFECT_HANDOVER_IGNORED,   /* The chosen successor of a leader does nothing */
    SIM_DEFECT_GUARD_IGNORED,      /* A transaction does not check its guards */
    SIM_DEFECT_REQUEST_FORGOTTEN,  /* A request that is sent again is carried out again */
    SIM_DEFECT_LOCK_GRANTED_TWICE, /* A lock is granted although another lease holds it */
    SIM_DEFECT_DELETE_OF_NOTHING,  /* On one node, the delete of an absent key takes a revision */
    SIM_DEFECT_VERSION_IGNORED,    /* The cluster version rises beside an old member */
    SIM_DEFECT_WATCH_MISSES,       /* A watcher misses a change between history and feed */
    SIM_DEFECT_WATCH_REPEATS,      /* A watcher gets such a change twice */
    SIM_DEFECT_COPY_NOT_VERIFIED,  /* A repair stores other bytes than those that fit the digest */
    /* In the core */
    SIM_DEFECT_PAGES_NOT_REBASED,   /* Each page of a range stays as it was read */
    SIM_DEFECT_RESULTS_NOT_REBASED, /* The reads of a transaction stay so after its commit */
    SIM_DEFECT_READ_NOT_GUARDED,    /* A transaction leaves out the guard of what it has compared */
    SIM_DEFECT_WAIT_FROM_NOW,       /* A wait begins at the node's revision, not at the client's */
    /* In the parts that not every story has */
    SIM_DEFECT_IN_FLIGHT_NOT_COUNTED, /* A quota overlooks the writes that are not yet applied */
    SIM_DEFECT_ERASED_WATCHED,        /* A hub gives watchers its recent changes, erased or not */
    SIM_DEFECT_PURGE_OF_ONE_KEY,      /* The engine purges only the first key of an erased range */
    SIM_DEFECT_RENEWAL_UNCONFIRMED,   /* A leader renews by its own lease, as earlier releases do */
    SIM_DEFECT_LEASES_NOT_EXTENDED,   /* That, and its successor adds no time to the leases */
    SIM_DEFECT_READ_BY_TRUST,         /* A node answers default reads while it counts as leader */
    SIM_DEFECT_END_IS_PROOF,          /* An ended connection counts as a closed port */
    SIM_DEFECT_REFUSAL_IGNORED, /* Followers wait for their timeout although the port is closed */
    /* In the scenes */
    SIM_DEFECT_EARLY_STATE_REFUSED,   /* A resync refuses a state from before its node joined */
    SIM_DEFECT_UNREADABLE_IS_DAMAGED, /* An index that cannot be read now counts as damaged */
    SIM_DEFECT_DAMAGED_IS_TORN, /* A node votes as if it had never had its damaged last entry */
    SIM_DEFECT_STATE_NOT_COMPARED, /* A node lets a leader replace entries that its state has applied */
    SIM_DEFECTS
};

/* The main theme of a story. */
enum sim_mood {
    SIM_MOOD_ANY,      /* One of the others, chosen by the seed */
    SIM_MOOD_CALM,     /* Enough time to recover from most failures */
    SIM_MOOD_RESTLESS, /* No time to recover */
    SIM_MOOD_ELECTIONS /* Each leader is soon cut off */
};
#define SIM_MOODS 3

struct sim_story {
    uint64_t seed;
    uint64_t duration_ms; /* Simulated time with failures */
    enum sim_defect defect;
    enum sim_mood mood;
    bool trace; /* Print each event */
};

enum sim_part { SIM_PART_QUOTAS, SIM_PART_ERASURES, SIM_PART_TRIAL, SIM_PART_STORAGE };
/* Without a defect the seed decides. A story with a defect has only the part that is to find it. */
bool sim_story_has(const struct sim_story *story, enum sim_part part);

/* The result of a story, in memory that is shared with the parent process. */
struct sim_result {
    bool done;
    uint64_t hash; /* Of all events */
    uint64_t events;
    uint64_t counts[SIM_COUNTS_N];
    char failure[1024];
};

struct sim_calls;
struct sim_clients;
struct sim_damage;
struct sim_erasures;
struct sim_failover;
struct sim_kvs;
struct sim_leases;
struct sim_links;
struct sim_members;
struct sim_model;
struct sim_quotas;
struct sim_storage;
struct sim_txns;
struct sim_watches;

struct sim_world {
    const struct sim_story *story;
    struct sim_result *result;
    uint64_t now_ms;
    uint64_t promises_broken_until_ms; /* A clock has jumped, so default reads may be old */
    struct random random;
    struct sim_network network;
    struct sim_node *nodes[SIM_NODES_MAX];
    size_t n;
    struct sim_checks *checks;
    struct sim_calls *calls;
    struct sim_clients *clients;
    struct sim_damage *damage;
    struct sim_erasures *erasures;
    struct sim_failover *failover; /* NULL before the trial */
    struct sim_kvs *kvs;
    struct sim_leases *leases;
    struct sim_links *links;
    struct sim_members *members;
    struct sim_model *model;
    struct sim_quotas *quotas;
    struct sim_storage *storage;
    struct sim_txns *txns;
    struct sim_watches *watches;
    uint64_t election_ms, heartbeat_ms; /* For nodes that start */
    bool adapts_patience;
    uint64_t disturb_due_ms;
    enum sim_mood mood;
    uint64_t disturb_ms_max;    /* Between two disturbances */
    bool voters_bounce;         /* A node may crash right after a vote, and restart at once */
    bool bounce[SIM_NODES_MAX]; /* Nodes to crash and restart in the next step */
    bool clients_wait;          /* Until the end of the scene */
    bool
        will_revert; /* The cluster will lose what it commits now, so the checks do not record it */
    char folder[TEMP_FOLDER_PATH_BYTES];
};

/* The world of this process. */
extern struct sim_world *sim_world;

/* Records an event for the hash and the trace. `what` is a constant text. */
void sim_event(const char *what, uint64_t a, uint64_t b, uint64_t c);
/* Reports a violation: writes the sentence into the result, and ends the process. */
[[noreturn]] __attribute__((format(printf, 1, 2))) void sim_fail(const char *format, ...);

/* Lets time pass until the next event, and carries out all that is due. */
void sim_world_step(struct sim_world *world);
struct sim_node *sim_world_leader(const struct sim_world *world);

/* Runs a story in this process. A violation ends the process. */
void sim_story_tell(const struct sim_story *story, struct sim_result *result);
/* Runs a story in its own process. Returns true if it reached its end. */
bool sim_story_run(const struct sim_story *story, struct sim_result *ret_result);

/* In sim_disturb.c. sim_disturb() breaks something. sim_disturb_bounce() crashes and restarts the
 * marked nodes. After sim_disturb_heal() nothing is broken any more. */
void sim_disturb(struct sim_world *world);
void sim_disturb_bounce(struct sim_world *world);
void sim_disturb_heal(struct sim_world *world);

#endif
