/* The steps and error codes of a call, which is the work on one request. A call does no I/O itself:
 * each step tells its "runner" what to do next (see call.h). */
#ifndef TIERKV_CORE_KV_STEP_H
#define TIERKV_CORE_KV_STEP_H

struct kv_call;

/* The runner stores a step's results in the fields of struct kv_call named below. Borrowed results
 * must stay valid until the next kv_next() has returned. */
enum kv_step {
    KV_STEP_DONE,    /* The call has ended; call->error says whether it succeeded */
    KV_STEP_AGAIN,   /* Continue at once. kv_next() handles this, and never returns it. */
    KV_STEP_CONFIRM, /* Wait for a Raft read index. Set `status` to a REPLICA_ code. */
    /* Look up call->key. Set `status` to a TIERS_ code, and give the call a reference in `record`.
     */
    KV_STEP_GET,
    /* Read the page that call->range describes into call->range. Set `status` to a TIERS_ code. */
    KV_STEP_READ,
    /* Take ownership of call->operation, and submit it to the replica. Set `reply`, and set
     * `status` to a REPLICA_ code. */
    KV_STEP_SUBMIT,
    KV_STEP_YIELD, /* Continue after other requests have had a chance to run */
    KV_STEP_WAIT,  /* Continue after 100 ms */
    /* Wait until the memory budget that all requests share lets this call continue
     * (budget_account_is_served). */
    KV_STEP_ROOM,
    /* Wait for the change that call->watch describes. Set watch.end and watch.after. */
    KV_STEP_WATCH,
    /* Look for another call's response with the cache key call->question that is at least as new as
     * page.present. Wait if such a response is being read, unless call->work is in use. Store it in
     * `page`, or set `error` if it is too large. If page.blob stays NULL, the call reads the list
     * itself. */
    KV_STEP_SHARE,
    KV_STEP_PUBLISH, /* Offer call->page to other calls, under the cache key call->question */
    /* Invoke the callback call->outside, which starts work outside this layer. The code that set
     * the callback resumes the call later. */
    KV_STEP_OUTSIDE,
};

enum kv_error {
    KV_OK,
    KV_REPLICA,        /* A request to the replica has failed; call->cause is a REPLICA_ code */
    KV_TIERS,          /* A read from the storage engine has failed; call->cause is a TIERS_ code */
    KV_OTHER,          /* An API's own step has failed; call->cause is that API's code */
    KV_UNKNOWN_CALLER, /* The caller's credentials are missing or no longer valid */
    /* Access is denied. If a check of rights has failed, call->rights_lacked names them. */
    KV_DENIED,
    KV_LEASE_DENIED, /* The caller may not use the lease; see lease_rule.h */
    /* The history no longer has the revision. If call->oldest is not 0, it is the oldest revision
     * available. call->cause may give a reason. */
    KV_COMPACTED,
    KV_FUTURE_REVISION,
    KV_FUTURE_TIME,
    /* The history does not cover the time. call->oldest is the first revision known after it. */
    KV_FORGOTTEN_TIME,
    /* The clock was set back. It has shown the time at call->oldest, and again at call->revision.
     */
    KV_AMBIGUOUS_TIME,
    KV_AMBIGUOUS_AGE,    /* The clock was set within the age, call->oldest milliseconds ago */
    KV_ANSWER_TOO_LARGE, /* The response exceeds the request's size limit */
    KV_NO_ROOM,          /* The request needs more memory than one request may use */
    KV_TOO_MANY_WAITERS,
    KV_UNCERTAIN, /* The changes were committed, but the response could not be built */
    /* The state machine has refused the write, and the call will not retry. See kv_txn.refused_at.
     */
    KV_REFUSED,
    /* The remaining errors mean that the request is invalid. */
    KV_EMPTY_KEY,
    KV_KEY_NOT_FOUND,
    KV_VALUE_PROVIDED,
    KV_LEASE_PROVIDED,
    KV_DUPLICATE_KEY,
    KV_TOO_MANY_OPS,
    KV_TOO_LARGE,
    KV_KEY_TOO_LONG,
};

/* A continuation of a call. It runs until the call needs something from the runner, and returns
 * that step. */
typedef enum kv_step kv_resume(struct kv_call *call);

#endif
