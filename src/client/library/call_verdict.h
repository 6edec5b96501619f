/* Judges the result of one attempt: how its call goes on, and whether a write may have been applied.
 * The head of call.c has the rules. No I/O. */
#ifndef TIERKV_CLIENT_LIBRARY_CALL_VERDICT_H
#define TIERKV_CLIENT_LIBRARY_CALL_VERDICT_H

#include "client/library/call.h"

/* What a call does after an attempt. */
enum call_verdict {
    CALL_VERDICT_DONE, /* Success: return the response to the caller */
    CALL_VERDICT_STOP, /* A retry would not help */
    /* Resend to the same node at once, either without the idempotency key or with forwarding. */
    CALL_VERDICT_AGAIN,
    CALL_VERDICT_WAIT,     /* Resend to the same node after Retry-After */
    CALL_VERDICT_FOLLOW,   /* Follow the redirect to the leader */
    CALL_VERDICT_ELSEWHERE /* Try the next endpoint */
};

/* The last response in which a node has explained why it is unavailable. */
struct call_cause {
    long status;       /* 0 if there is no such response */
    unsigned n_pauses; /* Pauses since the response, or since a later timeout */
    char text[CALL_ERROR_TEXT_BYTES];
};

/* The state of one call across its attempts. */
struct call_progress {
    uint64_t deadline_ms;
    uint64_t pause_ms;
    /* Longest Retry-After received in the current pass through the endpoints. */
    uint64_t retry_after_ms;
    uint64_t took_ms;            /* Duration of the last attempt */
    uint64_t term;               /* Raft term in the last redirect */
    size_t n_failures;           /* Endpoints that have failed since the last pause */
    unsigned n_redirects;        /* Redirects since the last pause */
    unsigned n_broken;           /* Broken connections during this call */
    bool has_timed_out;          /* An attempt has ended without a response in time */
    unsigned n_left;             /* Attempts that the lookout has ended */
    struct lookout_outcome left; /* Of the last attempt */
    /* Number of responses from nodes that could not serve the call, although another node might:
     * they lack the requested data or the cluster's user accounts, or their copy of the data is
     * damaged. */
    size_t n_gone;
    uint64_t tls_failed; /* One bit for each endpoint with which TLS has failed */
    bool at_leader;      /* This attempt goes to the leader, not to a configured endpoint */
    bool redirected;     /* A node has named the leader during this call */
    bool met;            /* A server has answered or accepted a connection */
    bool has_id;         /* The attempts carry the idempotency key in client->once */
    bool unknown;        /* An attempt of a write may have been applied */
    /* A write may have been applied although the response does not say so: libcurl or a proxy may
     * have sent it twice, a node had begun it before redirecting, or a silent node has a copy. */
    bool doubted;
    int error; /* TIERKV_ code of the last attempt */
    struct call_cause cause;
};

/* Whether a proxy may retry this write by itself. Proxies resend PUT and DELETE to another node if
 * the first one fails. */
bool call_proxy_may_repeat(const struct call *call);

/* Whether a retry is unsafe, because the request could be applied twice with different results. The
 * idempotency key protects only calls with `once` set; some server releases ignore the key for
 * other calls. */
bool call_is_unguarded(const struct call *call, const struct call_progress *progress);

/* Whether the request may be sent again while a silent node still has a copy. A wait for a lock may,
 * because each copy has a lease of its own. */
bool call_may_overtake(const struct call *call, const struct call_progress *progress);

/* Decides how the call continues after an attempt, whether or not it got a response. Updates
 * `progress` and the client's error text. */
enum call_verdict call_judge(struct tierkv_client *client, const struct call *call,
                             const char *endpoint, const struct exchange_answer *answer,
                             struct call_progress *progress);

/* Updates progress->cause after a failed attempt. A redirect, a timeout and an unreachable node
 * explain nothing, so they do not replace it. */
void call_cause_update(const struct tierkv_client *client, const struct exchange_answer *answer,
                       struct call_progress *progress);

/* Makes progress->cause the error of a call whose last attempt got no response. The cause is
 * outdated once all endpoints were unreachable for a whole round. If a write may have been applied,
 * the last error stays, since it may explain the doubt. */
void call_cause_restore(struct tierkv_client *client, struct call_progress *progress);

#endif
