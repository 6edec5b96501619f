/* A call is the work on one request, from any API. It is a state machine that does no I/O. Each
 * step says what the call needs next, and a "runner" carries that out. The server's runner is in
 * front/loop/runner.h; tests have their own.
 *
 * Open a call, start it with a function of kv.h, and carry out each step that kv_next() returns
 * until KV_STEP_DONE. The call can then be started again. Only one thread may use a call.
 *
 * Memory is charged to the call's account before data is read. If the budget is exhausted, the call
 * frees the data that it has read, waits for memory, and restarts its reads.
 */
#ifndef TIERKV_CORE_KV_CALL_H
#define TIERKV_CORE_KV_CALL_H

#include "core/kv/fetch/fetch.h"
#include "core/kv/txn.h"

struct access_lane;
struct count_cache;
struct order_cache;

/* Synchronous callbacks that the runner provides to a call. */
struct kv_host {
    /* Returns the users and roles. The result is valid until any of these callbacks is called
     * again. */
    const struct grants *(*grants)(struct kv_call *call);
    /* Returns the rules that are configured for key prefixes, such as quotas. The result is valid
     * until this callback is called again, or until the next step. */
    const struct rules *(*rules)(struct kv_call *call);
    /* Checks rights like authorize(), and also counts and audits a denial. */
    enum grants_verdict (*check)(struct kv_call *call, unsigned rights, struct grants_scope scope);
    /* Returns how far this node's state may lag behind the cluster, as in
     * replica_status.state_age_ms. */
    uint64_t (*state_age_ms)(struct kv_call *call);
    /* Returns whether this node has not yet received any data. */
    bool (*lacks_state)(struct kv_call *call);
};

enum kv_watch_end {
    KV_WATCH_CHANGED,   /* A key has changed; `after` is the revision of the change */
    KV_WATCH_RIGHTS,    /* Users or roles have changed. No key has changed up to `after`. */
    KV_WATCH_UNKNOWN,   /* The history cannot tell in time whether a key has changed */
    KV_WATCH_AHEAD,     /* This node has not yet reached the revision `after` */
    KV_WATCH_TIME_OVER, /* The deadline has passed, or the client has disconnected */
    KV_WATCH_STOPPING,  /* The server is shutting down */
    KV_WATCH_FAILED,    /* An error occurred; see call->error */
};

struct kv_watch {
    const struct kv_view *view; /* The key ranges to watch; must not be empty */
    uint64_t after;
    uint64_t until_ms; /* Deadline on the monotonic clock; UINT64_MAX for none */
    enum kv_watch_end end;
};

struct kv_call {
    /* Fields that the runner sets. Pointers are borrowed. */
    const struct kv_host *host;
    struct tiers *tiers;
    /* Through this reader, the keys that a list returns are reported to the engine as accessed. If
     * NULL, they are not reported. */
    struct tiers_reader *reader;
    /* The sizes of recent range reads. They decide whether such a read counts as an access of each
     * key. Required if `reader` is set. */
    struct list_sizes *list_sizes;
    /* These two caches spare range reads from visiting all keys of their range. Each may be NULL. */
    struct count_cache *count_cache;
    struct order_cache *order_cache;
    struct access_lane *trace; /* Gets the keys that are reported to the engine; may be NULL */
    const struct replica *replica;
    const struct grants_identity *identity;
    /* The client's request id, or empty. The runner adds it to the call's writes with
     * replica_operation_id_add(). */
    struct kv_bytes request_id;
    size_t value_bytes_max;
    struct budget_account account;

    /* Fields that the API sets before it starts the call. */
    struct kv_freshness freshness;
    bool redirects; /* Fail with REPLICA_NOT_LEADER instead of forwarding to the leader */
    bool peeks;     /* Reads do not count as accesses, and move no value between tiers */
    /* Never ask the leader to hold back other writes of this call's keys, even after repeated
     * conflicts with them. Set for a transaction that retries without conditions, and so need not
     * block other writers. */
    bool gives_way;
    const _Atomic uint64_t *floor; /* Revisions below *floor count as compacted; may be NULL */
    kv_resume *then; /* Optional function with which the call continues after it has succeeded */
    void *context;   /* User data for the API's own step functions */
    /* A key that is deleted if the client disconnects, or loses its permission, before the call has
     * ended. */
    struct kv_bytes abandoned;

    /* Results of the call. */
    enum kv_error error;
    int cause;
    unsigned rights_lacked;
    bool wants_secret; /* The call failed because it needs an earlier value of a secret key */
    uint64_t oldest;
    uint64_t revision; /* The store's revision, to be reported in the response */
    /* If the call repeats a request whose result is no longer saved (REPLICA_FORGOTTEN): the
     * revision of that earlier request, or 0 if unknown. */
    uint64_t recalled;
    /* This node has applied every entry that was committed when the read began. */
    bool is_confirmed;
    /* For a stale read that did not contact the leader: the applied log index and the age of this
     * node's state before the read. For other reads, `index` is 0. */
    struct {
        uint64_t index, age_ms;
    } stale;
    const struct tiers_record *record; /* The record of a single key. The call owns a reference. */
    struct kv_page page;
    struct kv_result result;
    struct kv_written written;
    struct kv_lease lease, *leases;
    size_t n_leases;
    bool is_over; /* kv_wait() has timed out without a change */

    /* Arguments and results of the step that the runner carries out; see enum kv_step. */
    struct kv_bytes key, question;
    /* The key range of a list request. The bytes that identify that request are in the field
     * `question` above. */
    struct kv_span span;
    struct tiers_range range;
    struct replica_operation *operation;
    struct kv_watch watch;
    /* A final write whose result nobody waits for, or NULL. The runner submits it when the call is
     * done, or when the client disconnects. */
    struct replica_operation *farewell;
    void (*outside)(struct kv_call *call);
    int status;
    const struct replica_operation *reply; /* The completed operation; the runner owns it */

    /* The remaining fields are for the code that implements steps. */
    struct arena arena; /* Memory that lasts until the call is closed */
    struct arena work;  /* Memory of the current attempt; kv_attempt() frees it */
    struct arena read;  /* Like `work`, for the keys and values of rows, allocated in key order */
    struct arena scratch;
    struct arena kept; /* Like `work`, for results that outlast several reads of one attempt */
    kv_resume *resume;
    kv_resume *confirmed; /* Where the call continues after kv_confirm() */
    kv_resume *again; /* Restarts the attempt after a wait for memory; NULL if that is impossible */
    /* The call has checked whether an earlier request with the same request id left a saved result,
     * and has found none; see saved_result.h. */
    bool has_no_result;
    kv_resume *after_recall; /* Where the call continues after kv_saved_result_recall() */
    unsigned losses;
    unsigned conflicts; /* Consecutive commands that were refused because of concurrent writes */
    /* Random id that marks this call's writes after repeated conflicts; otherwise 0. If a marked
     * write is refused, the leader briefly holds back other writes of its keys, so that the retry
     * can succeed. */
    uint64_t contender;
    /* Version of the users and roles at the last kv_grants_changed(), plus 1. */
    uint64_t grants_version;
    struct fetch fetch;
    struct rebase rebase;
    struct kv_txn txn;
    struct listing *listing;
    struct kv_branching *branching;
    struct kv_leasing *leasing;
};

/* Initialises a call. The runner's fields must be set, and all others must be zero. */
void kv_call_open(struct kv_call *call);
void kv_call_close(struct kv_call *call);
enum kv_step kv_next(struct kv_call *call);
/* Cancels the current step and frees the data that the call has read, so that the call can wait
 * without holding memory. The next kv_next() restarts the reads. Returns false if the call cannot
 * restart; the runner must then still carry out the step. */
bool kv_call_rewind(struct kv_call *call);
/* After repeated conflicts, the leader may be holding back other writes of this call's keys.
 * Returns a write that ends this precedence, or NULL if none is needed. Submit the write before
 * closing the call, and ignore its result. */
struct replica_operation *kv_call_withdraw(struct kv_call *call);
/* Frees the results after KV_STEP_DONE, so that a slow client does not keep them in memory. */
void kv_call_answered(struct kv_call *call);
/* Moves the encoded response `text` into a blob (a reference-counted buffer), and then calls
 * kv_call_answered(). The caller releases the blob. Returns NULL if memory ran out for the text or
 * the blob. */
struct blob *kv_call_blob(struct kv_call *call, struct text *text);

/* ---- Helpers for the code that implements steps ---- */

static inline enum kv_step kv_go(struct kv_call *call, kv_resume *resume, enum kv_step step)
{
    call->resume = resume;
    return step;
}

/* Releases call->record, if there is one. */
static inline void kv_record_drop(struct kv_call *call)
{
    if (call->record != NULL) {
        tiers_record_release(call->record);
        call->record = NULL;
    }
}

/* Ends the call. */
static inline enum kv_step kv_done(struct kv_call *)
{
    return KV_STEP_DONE;
}

/* Ends the call after a submitted operation: with its error, or at its revision. */
enum kv_step kv_operated(struct kv_call *call);

/* Ends the call with `error`. Exception: if the memory budget has refused an allocation, a call
 * that can restart waits for memory and tries again. */
enum kv_step kv_fail(struct kv_call *call, enum kv_error error);
enum kv_step kv_fail_with(struct kv_call *call, enum kv_error error, int cause);
/* Calls kv_fail() for lack of memory. Use it after an allocation from an arena has failed. */
enum kv_step kv_fail_memory(struct kv_call *call);
/* Starts a new attempt: frees the data that the previous attempt has read. `again` is the function
 * that restarts the attempt after a wait for memory, or NULL. */
void kv_attempt(struct kv_call *call, kv_resume *again);

/* kv_confirm() waits for a Raft read index, which makes reads linearizable. kv_fresh() waits only
 * if this node's state does not satisfy call->freshness. Both continue with `then`. */
enum kv_step kv_confirm(struct kv_call *call, kv_resume *then);
enum kv_step kv_fresh(struct kv_call *call, kv_resume *then);
/* Submits `operation` to the replica, and continues with `replied`, which finds the result in
 * call->status. If `operation` is NULL, the call fails with REPLICA_TOO_LARGE. */
enum kv_step kv_submit(struct kv_call *call, struct replica_operation *operation,
                       kv_resume *replied);
uint64_t kv_applied(const struct kv_call *call);

/* Ends the call, and reports the revision that this node has applied. */
static inline enum kv_step kv_done_at_applied(struct kv_call *call)
{
    call->revision = kv_applied(call);
    return KV_STEP_DONE;
}

uint64_t kv_floor(const struct kv_call *call);

/* Returns whether the caller has one of `rights` on the whole scope. If not, sets call->error. */
bool kv_permit(struct kv_call *call, unsigned rights, struct grants_scope scope);
bool kv_permit_span(struct kv_call *call, unsigned rights, const struct kv_span *span);
/* Like kv_permit(), but a denial neither sets call->error nor is audited. */
bool kv_has(struct kv_call *call, unsigned rights, struct grants_scope scope);
/* Returns whether the users or roles have changed since this function was last used for `call`. The
 * first use returns true. */
bool kv_grants_changed(struct kv_call *call);

#endif
