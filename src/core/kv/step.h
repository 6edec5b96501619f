/* The steps of a call, and how it can fail: see call.h. */
#ifndef TIERKV_CORE_KV_STEP_H
#define TIERKV_CORE_KV_STEP_H

struct kv_call;

/* The results go into the members of struct kv_call that are named here. Borrowed ones are valid until the
 * next kv_next() has returned. */
enum kv_step {
    KV_STEP_DONE,    /* call->error, or the answer */
    KV_STEP_AGAIN,   /* Only inside kv_next() */
    KV_STEP_CONFIRM, /* Let reads of this node be linearizable -> status (REPLICA_) */
    KV_STEP_GET,     /* Read call->key -> status (TIERS_), and the reference to `record` */
    KV_STEP_READ,    /* Read call->range -> status (TIERS_), and the range's own results */
    KV_STEP_SUBMIT,  /* Take over call->operation, and carry it out -> status (REPLICA_), reply */
    KV_STEP_YIELD,   /* Go on after other requests have had their turn */
    KV_STEP_WAIT,    /* Go on a tenth of a second later */
    KV_STEP_ROOM,    /* Go on when account_has_turn() */
    KV_STEP_WATCH,   /* Wait as call->watch says -> watch.end, watch.after */
    /* Find a page for call->question that is at least as new as page.present, or wait for one that is being
     * read -> page. If page.blob stays NULL, the call reads it. -> error, if such a page is too large */
    KV_STEP_SHARE,
    KV_STEP_PUBLISH, /* call->page answers call->question: others may have it, too */
    KV_STEP_OUTSIDE, /* Call call->outside. Its owner lets the call go on */
};

enum kv_error {
    KV_OK,
    KV_REPLICA,        /* call->cause is a REPLICA_ code */
    KV_TIERS,          /* It is a TIERS_ code */
    KV_OTHER,          /* It is a code of the API, whose own step has failed */
    KV_UNKNOWN_CALLER, /* Its identity is missing, or no longer holds */
    KV_DENIED,         /* It lacks call->rights_lacked */
    KV_LEASE_DENIED,   /* See lease_rule.h */
    KV_COMPACTED, /* The history begins with call->oldest, if that is not 0. call->cause may say more */
    KV_FUTURE_REVISION,
    KV_ANSWER_TOO_LARGE, /* For the request's own limit */
    KV_NO_ROOM,          /* For all the memory that one request can get */
    KV_TOO_MANY_WAITERS,
    KV_UNCERTAIN, /* The changes were made, but the answer cannot be */
    KV_REFUSED,   /* By the state machine, for good: see kv_txn.refused_at */
    /* The request is not valid. */
    KV_EMPTY_KEY,
    KV_KEY_NOT_FOUND,
    KV_VALUE_PROVIDED,
    KV_LEASE_PROVIDED,
    KV_DUPLICATE_KEY,
    KV_TOO_MANY_OPS,
    KV_TOO_LARGE,
    KV_KEY_TOO_LONG,
};

/* Works until it needs something of the runner. */
typedef enum kv_step kv_resume(struct kv_call *call);

#endif
