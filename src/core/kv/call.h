/* The work on one request, whichever API it came by. A call does no I/O: it says step by step what it needs,
 * and its runner does that. front/loop/runner.h is the server's runner; tests have others.
 *
 * Open a call, begin it with a function of kv.h, and carry out what kv_next() returns until that is
 * KV_STEP_DONE. The call can then be begun again. One thread.
 *
 * Memory: all that a call reads counts in its account first. If there is no room, the call frees what it has
 * read, waits for its turn, and begins the reading again. */
#ifndef TIERKV_CORE_KV_CALL_H
#define TIERKV_CORE_KV_CALL_H

#include "core/kv/fetch.h"
#include "core/kv/txn.h"

struct rules;

/* What a call asks of its runner between the steps. */
struct kv_host {
    /* Valid until the next call of one of these functions. */
    const struct grants *(*grants)(struct kv_call *call);
    /* Valid until the next call of this one, or the next step. */
    const struct rules *(*rules)(struct kv_call *call);
    /* As authorize(), but a refusal is counted and audited. */
    enum verdict (*check)(struct kv_call *call, unsigned rights, struct scope scope);
    /* See replica_status.state_age_ms. */
    uint64_t (*state_age_ms)(struct kv_call *call);
    /* Whether this node has yet to get its first data. */
    bool (*lacks_state)(struct kv_call *call);
};

enum kv_watch_end {
    KV_WATCH_CHANGED,   /* `after` is the revision of the change */
    KV_WATCH_RIGHTS,    /* The grants have changed. No key has, up to `after` */
    KV_WATCH_UNKNOWN,   /* The history cannot tell in time whether a key has changed */
    KV_WATCH_AHEAD,     /* This node still lacks the revision */
    KV_WATCH_TIME_OVER, /* Or the client has gone */
    KV_WATCH_STOPPING,  /* The server stops */
    KV_WATCH_FAILED,    /* call->error is set */
};

struct kv_watch {
    const struct kv_view *view; /* Not empty. It wakes for these keys */
    uint64_t after;
    uint64_t until_ms; /* Monotonic. UINT64_MAX: never */
    enum kv_watch_end end;
};

struct kv_call {
    /* From the runner. Pointers are borrowed. */
    const struct kv_host *host;
    struct tiers *tiers;
    struct tiers_reader *reader;   /* Counts reads by folder. NULL: nobody does */
    struct list_sizes *list_sizes; /* With a reader */
    const struct replica *replica;
    const struct client_identity *identity;
    /* The client's, or empty. The runner gives it to the call's writes: see replica_operation_id_add() */
    struct kv_bytes request_id;
    size_t value_bytes_max;
    struct account account;

    /* From the API, before it begins the call */
    struct kv_freshness freshness;
    bool redirects;      /* REPLICA_NOT_LEADER, where the call would otherwise ask the leader */
    bool peeks;          /* Its reads count as no access, and move no value */
    bool awaits_upgrade; /* It tries again for a while after REPLICA_TOO_EARLY */
    bool gives_way;      /* After conflicts, its plan does without guards. It holds up nobody */
    const _Atomic uint64_t *floor; /* Revisions before this one count as compacted; may be NULL */
    uint64_t login_end_ms;     /* Unix time at which a wait ends with KV_UNKNOWN_CALLER; 0: never */
    kv_resume *then;           /* Goes on after a success, if the work is a part of a larger one */
    void *context;             /* For the API's own steps */
    struct kv_bytes abandoned; /* A key to delete if the client goes away, or loses its right */

    /* The outcome */
    enum kv_error error;
    int cause;
    unsigned rights_lacked;
    bool wants_secret; /* It has failed for an earlier value of a secret key */
    uint64_t oldest;
    uint64_t revision; /* Of the store, for the answer */
    uint64_t recalled; /* After REPLICA_FORGOTTEN: see recall.h. 0: not known */
    bool is_confirmed; /* This node has applied all that was committed when the reading began */
    /* If a stale read needed no leader: this node's state before it. `index` 0: it was none */
    struct {
        uint64_t index, age_ms;
    } stale;
    const struct tiers_record *record; /* The call owns a reference */
    struct kv_page page;
    struct kv_result result;
    struct kv_written written;
    struct kv_lease lease, *leases;
    size_t n_leases;
    bool is_over; /* Of a wait: nothing newer has come in time */

    /* The step that the runner carries out */
    struct kv_bytes key, question;
    struct kv_span span; /* Of `question` */
    struct tiers_range range;
    struct replica_operation *operation;
    struct kv_watch watch;
    /* A write whose result nobody waits for, or NULL. The runner takes it when the call is done, or when its
     * client goes away */
    struct replica_operation *farewell;
    void (*outside)(struct kv_call *call);
    int status;
    const struct replica_operation *reply; /* Borrowed */

    /* The rest is for those that write steps. */
    struct arena arena; /* Of the request. It lasts as long as the call */
    struct arena work;  /* Of one attempt */
    struct arena read;  /* The same, for the bytes of rows, in the order of their keys */
    struct arena scratch;
    kv_resume *resume;
    kv_resume *confirmed; /* Follows kv_confirm() */
    kv_resume *again;     /* Begins the attempt anew, after a wait for memory. NULL: it cannot */
    bool has_no_result;   /* Of an earlier request with its id: see recall.h */
    unsigned waits, losses;
    unsigned conflicts; /* Commands in a row that a write of others has overtaken */
    uint64_t contender; /* Of its commands, after a few of these: see struct replica_operation */
    uint64_t grants_version; /* Of the last check of rights, plus 1 */
    struct fetch fetch;
    struct rebase rebase;
    struct kv_txn txn;
    struct listing *listing;
    struct branching *branching;
    struct leasing *leasing;
};

/* `call` is zeros but for the members from the runner. */
void kv_call_open(struct kv_call *call);
void kv_call_close(struct kv_call *call);
enum kv_step kv_next(struct kv_call *call);
/* In place of the present step: frees what the call has read, so that it can wait without memory. The next
 * kv_next() begins the reading again. False: it cannot, and the step is still due. */
bool kv_call_rewind(struct kv_call *call);
/* Before a call is closed: a write that frees the keys which the leader may have reserved for it. Nobody needs its
 * result. NULL: there are none. */
struct replica_operation *kv_call_withdraw(struct kv_call *call);
/* After KV_STEP_DONE: frees the results, so that a slow client does not hold them. */
void kv_call_answered(struct kv_call *call);
/* The same, and moves the encoded answer into a blob, which the caller releases. NULL: the text had failed. */
struct blob *kv_call_blob(struct kv_call *call, struct text *text);

/* ---- For those that write steps ---- */

static inline enum kv_step kv_go(struct kv_call *call, kv_resume *resume, enum kv_step step)
{
    call->resume = resume;
    return step;
}

/* The last step, unless the account has refused memory: the call then waits for it. */
enum kv_step kv_fail(struct kv_call *call, enum kv_error error);
enum kv_step kv_fail_with(struct kv_call *call, enum kv_error error, int cause);
/* After a function of arena.h has failed. */
enum kv_step kv_fail_memory(struct kv_call *call);
/* Frees what the last attempt has read. `again` begins the one that follows. */
void kv_attempt(struct kv_call *call, kv_resume *again);

/* Go on with `then` after a read index; and once this node's state satisfies call->freshness. */
enum kv_step kv_confirm(struct kv_call *call, kv_resume *then);
enum kv_step kv_fresh(struct kv_call *call, kv_resume *then);
/* `replied` finds call->status. The operation may be NULL. */
enum kv_step kv_submit(struct kv_call *call, struct replica_operation *operation,
                       kv_resume *replied);
/* A new cluster refuses some commands until all its members are known to have them. Follows
 * REPLICA_TOO_EARLY. */
enum kv_step kv_too_early(struct kv_call *call, kv_resume *again);
uint64_t kv_applied(const struct kv_call *call);
uint64_t kv_floor(const struct kv_call *call);

/* Whether the caller has one of these rights on the whole scope. False: call->error is set. */
bool kv_permit(struct kv_call *call, unsigned rights, struct scope scope);
bool kv_permit_span(struct kv_call *call, unsigned rights, const struct kv_span *span);
/* The same, but nothing fails and nothing is audited. */
bool kv_has(struct kv_call *call, unsigned rights, struct scope scope);
/* Whether the grants differ from those at the last call of this function. True at first. */
bool kv_grants_changed(struct kv_call *call);

#endif
