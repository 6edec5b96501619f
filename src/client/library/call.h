/* One call of the client: sends requests until one succeeds or the deadline has passed. */
#ifndef TIERKV_CLIENT_LIBRARY_CALL_H
#define TIERKV_CLIENT_LIBRARY_CALL_H

#include "client/library/exchange.h"
#include "client/library/rotation.h"
#include "tierkv/client.h"

#include <jansson.h>

/* Of a client without `long_keys`. */
#define CALL_SHORT_KEY_BYTES_MAX 511

/* The server's limits, which count before the percent-encoding. */
#define CALL_BY_BYTES_MAX   ((size_t)64)
#define CALL_NOTE_BYTES_MAX ((size_t)200)

struct tierkv_client {
    struct exchange *exchange;
    struct endpoints endpoints;
    struct credentials credentials;
    struct rotation rotation;
    /* For nodes of a cluster that moves to TLS: plain endpoints are first asked with TLS. */
    bool prefers_tls;
    enum exchange_failure tls_failure; /* The last of that kind */
    size_t cursor;                     /* The next one to try */
    char leader[ENDPOINT_BYTES_MAX];   /* From the last redirect; empty if not known */
    bool met;         /* A server answered recently. If none does now, it may be starting again */
    bool may_forward; /* False for a node, which must reach the leader itself */
    bool forwards;    /* The endpoints are to forward requests to the leader */
    bool was_cut;     /* A try of the last call has ended as by a proxy's idle timeout */
    bool has_written; /* A write of this client has happened, or may have */
    uint64_t forward_term; /* Forwarding ends with this term; 0: never */
    uint32_t timeout_ms;
    bool long_keys;
    long status;         /* HTTP status of the last answer */
    long foreign_status; /* Of the last answer that was not from a node; 0: none in this call */
    char code[32];       /* Of the last error that a server answered */
    char reason[24], place[24]; /* Its fields of these names; empty: it has none */
    char *change;               /* Answer to the last membership change; NULL if none */
    /* The header that made all tries of the last call one request. `repeat`: the next call is that request
     * once more, and the server carries it out once. */
    char once[64];
    bool repeat;
    /* The headers that give all writes an author and a reason in the history; empty: none */
    char by[sizeof("tierkv-by: ") + 3 * CALL_BY_BYTES_MAX];
    char note[sizeof("tierkv-note: ") + 3 * CALL_NOTE_BYTES_MAX];
    bool writes_files; /* Tells the rules that each value is a whole file */
    char error_text[1536];
    /* Is told the reason of the first wait at a rate limit. May be NULL */
    void (*wait_tell)(const char *reason);
};

/* Before a wait that follows a failed try. */
void call_wait_tell(struct tierkv_client *client);

/* Whether the program may see a key or a prefix of this length. */
static inline bool call_shows(const struct tierkv_client *client, size_t key_len)
{
    return client->long_keys || key_len <= CALL_SHORT_KEY_BYTES_MAX;
}

/* 0, or TIERKV_INVALID and its text, if the client has no key of this length. */
int call_key_check(struct tierkv_client *client, size_t key_len);

struct call {
    const char *method;
    const char *target;
    const void *body; /* NULL if none */
    size_t body_len;
    const char *content_type;
    const char *header; /* One more line; may be NULL */
    bool once;          /* The server shall carry it out once, even if the client sends it again */
    /* A second time may end differently: not sent again if it may have happened. With `once`, this holds only if
     * the cluster cannot take an id; the request then goes without one */
    bool fragile;
    bool write;        /* Changes something, so that a lost answer leaves the outcome unknown */
    bool anywhere;     /* Any node may answer: ask the endpoints, not the leader */
    uint64_t wait_ms;  /* The server may take so long beyond the client's time limit */
    uint64_t until_ms; /* The call ends by then, even during that wait; 0: no such limit */
    /* Not 0: the request waits in a queue of the leader, since this time of exchange_now_ms(). A try ends when its
     * node hangs or does not lead. It takes the place of `header` */
    uint64_t queued_ms;
    const char *pulse; /* See exchange_request. May be NULL */
    bool search;       /* Only one node has it: the others answer 410 */
    /* Not NULL: gets the body as it arrives, on a connection of its own. Returns 0 to go on. Once it got
     * something, the call is not repeated. */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
    uint64_t silence_ms; /* The longest time without a byte for `sink` */
};

/* By enum tierkv_level, as queries have them. */
extern const char *const call_levels[TIERKV_LEVEL_STALE + 1];

/* Returns 0 if a server answered with a 2xx status: then call exchange_answer_free() on
 * *ret_answer. Else returns a TIERKV_ code, and error_text of the client explains it. */
int call_run(struct tierkv_client *client, const struct call *call,
             struct exchange_answer *ret_answer);

/* The same for a call whose answer is JSON. Call json_decref() on *ret_root. */
int call_write(struct tierkv_client *client, const struct call *call, json_t **ret_root);
/* The same for an answer that stays a text. Call free() on *ret_text. */
int call_text(struct tierkv_client *client, const struct call *call, char **ret_text);

enum {
    CALL_KEEPS = 1, /* A key keeps its lease and its expiry, unless its put names another */
    CALL_DRY = 2,   /* Only a dry run. Releases before 0.3 refuse it */
};
/* The ttl_ms of a put that leaves no lease and no expiry, in spite of CALL_KEEPS. */
#define CALL_PERMANENT UINT64_MAX
/* As tierkv_txn(), with CALL_ options. */
int call_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
             size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
             unsigned options, uint64_t *ret_revision);

/* As tierkv_get_row(), but the read counts as no access. */
int call_peek_row(struct tierkv_client *client, const void *key, size_t key_len,
                  enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row);

/* Returns early if the client is cancelled. */
void call_sleep(const struct tierkv_client *client, uint64_t ms);

/* Notes a failure that was found before anything was sent, or in an answer. Returns `error`. */
int call_fail(struct tierkv_client *client, int error, const char *text);
/* Makes the target of a call: see endpoint_key_target(). The caller must free() it. Returns 0,
 * TIERKV_INVALID if it is no key, or TIERKV_NO_MEMORY. */
int call_target(struct tierkv_client *client, const char *prefix, const void *key, size_t key_len,
                const char *query, char **ret_target);

#endif
