/* The client's internal state, and the functions that run a call. A call sends one HTTP request,
 * with retries and redirects, until it succeeds or its deadline passes. */
#ifndef TIERKV_CLIENT_LIBRARY_CALL_H
#define TIERKV_CLIENT_LIBRARY_CALL_H

#include "client/library/exchange.h"
#include "client/library/lookout.h"
#include "client/library/rotation.h"
#include "client/library/session.h"
#include "tierkv/client.h"

#include <jansson.h>

/* The server's limits for the author and the note of a write, in bytes before percent-encoding. */
#define CALL_BY_BYTES_MAX   ((size_t)64)
#define CALL_NOTE_BYTES_MAX ((size_t)200)

#define CALL_ERROR_TEXT_BYTES 1536

struct tierkv_client {
    struct exchange *exchange;
    struct endpoints endpoints;
    struct credentials credentials;
    struct rotation rotation;
    struct session *session; /* NULL unless the client signs in with an ID token */
    uint64_t session_serial; /* Which of the session's tokens the client has used last */
    struct lookout lookout;
    enum exchange_failure tls_failure; /* The most recent TLS-related failure */
    size_t cursor;                     /* Index of the endpoint to try next */
    /* The leader's endpoint from the last redirect; empty if unknown. */
    char leader[ENDPOINT_BYTES_MAX];
    /* A server responded recently. If none does now, it may be restarting, so retries are
     * worthwhile. */
    bool met;
    /* The client may ask followers to forward its requests to the leader. False if this client
     * belongs to a node, which must reach the leader directly. */
    bool may_forward;
    bool forwards;    /* Ask the endpoints to forward requests to the leader */
    bool was_cut;     /* An attempt of the last call seems to have hit a proxy's idle timeout */
    bool has_written; /* A write of this client was applied, or may have been */
    /* The Raft term up to which the client asks for forwarding. It stops asking once a response
     * shows a higher term. 0 means that it never stops. */
    uint64_t forward_term;
    uint32_t timeout_ms;
    long status; /* HTTP status of the last response */
    /* HTTP status of the last response in this call that came from a proxy or other non-node; 0 if
     * none. */
    long foreign_status;
    char code[32]; /* The "code" field of the last error response */
    /* The "reason" and "place" fields of the last error response; empty if absent. */
    char reason[24], place[24];
    char *change; /* Response body of the last membership change; NULL if none */
    /* The Idempotency-Key header of the last call. If `repeat` is set, the next call reuses it, so
     * that the server applies the request only once. */
    char once[64];
    bool repeat;
    /* Header lines that record the author and the reason of each write in the history; empty if not
     * set. */
    char by[sizeof("tierkv-by: ") + 3 * CALL_BY_BYTES_MAX];
    char note[sizeof("tierkv-note: ") + 3 * CALL_NOTE_BYTES_MAX];
    /* Send the tierkv-values header, which tells the server to check each written value as the
     * contents of a whole file. */
    bool writes_files;
    char error_text[CALL_ERROR_TEXT_BYTES];
    /* Callback that gets the error text when the client first waits at a rate limit, or for a
     * new ID token. May be NULL. */
    void (*wait_tell)(const char *reason);
};

/* Calls client->wait_tell, at most once, if the last attempt has hit a rate limit or had a bad ID
 * token. Call it before pausing for a retry. */
void call_wait_tell(struct tierkv_client *client);

/* Returns 0 if the key length is valid. Otherwise sets the error text, and returns
 * TIERKV_INVALID. */
int call_key_check(struct tierkv_client *client, size_t key_len);

struct call {
    const char *method;
    const char *target;
    const void *body; /* The request body; NULL if there is none */
    size_t body_len;
    const char *content_type;
    const char *header; /* An extra header line, or NULL */
    bool once;          /* Send an idempotency key, so that a retry is not applied twice */
    /* Repeating the request could change its result, so it is not resent if it may have been
     * applied. If `once` is also set, this flag matters only when the cluster cannot accept an
     * idempotency key, because the request is then sent without such a key. */
    bool fragile;
    bool write;       /* The request changes state, so a lost response leaves the outcome unknown */
    bool is_dry;      /* The request is the dry run of a write */
    bool anywhere;    /* Any node may answer: ask the endpoints, not the leader */
    uint64_t wait_ms; /* Extra time beyond the client's timeout, as for a long poll */
    uint64_t until_ms; /* Deadline by clock_now_ms(), which also limits `wait_ms`; 0 for none */
    /* For a request that waits in a queue on the leader: when the wait began, by clock_now_ms().
     * Otherwise 0. The waiting time is sent in a header that replaces `header`. */
    uint64_t queued_ms;
    bool signs_in; /* A sign-in without a password, which may wait out a rate limit */
    bool stays;    /* The call continues an earlier one, whose node can serve it best */
    bool search;   /* Only one node has the data, so try another node after a 410 */
    /* Optional callback that receives the response body as it arrives, over a separate connection.
     * It returns 0 to continue. The call is not retried once the callback has received data. */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
    uint64_t silence_ms; /* Idle timeout while the body is streamed to `sink` */
    /* One of many large requests: prefer HTTP/1.1. Over HTTP/2, libcurl 7.88 spins while it waits
     * for room to send. */
    bool is_bulk;
    bool may_split; /* See CALL_MAY_SPLIT */
};

/* The values of the query parameter `level`, indexed by enum tierkv_level. */
extern const char *const call_levels[TIERKV_LEVEL_STALE + 1];

/* Runs a call. Returns 0 if a node responded with a 2xx status; the caller then frees *ret_answer
 * with exchange_answer_free(). Otherwise returns a TIERKV_ code, which client->error_text explains.
 */
int call_run(struct tierkv_client *client, const struct call *call,
             struct exchange_answer *ret_answer);

/* The part of call_run() that sends the request, with the client's present credentials and
 * idempotency key. Starts no attempt after `until_ms`, by clock_now_ms(). */
int call_send(struct tierkv_client *client, const struct call *call, uint64_t until_ms,
              struct exchange_answer *ret_answer);
/* Returns the deadline of a call that begins now, by clock_now_ms(). */
uint64_t call_deadline_ms(const struct tierkv_client *client, const struct call *call);

/* Runs a read or write like call_run(), and parses the response as JSON. Call json_decref() on
 * *ret_root. If `ret_root` is NULL, the response is dropped. */
int call_write(struct tierkv_client *client, const struct call *call, json_t **ret_root);
/* Like call_run() and call_write(), for a `target` that the caller has allocated. They free it.
 * NULL means that its allocation has failed, and gives TIERKV_NO_MEMORY. */
int call_run_at(struct tierkv_client *client, char *target, struct call call,
                struct exchange_answer *ret_answer);
int call_write_at(struct tierkv_client *client, char *target, struct call call, json_t **ret_root);
/* Like call_write(), for the target that call_target() builds. */
int call_write_key(struct tierkv_client *client, const char *prefix, const void *key,
                   size_t key_len, const char *query, struct call call, json_t **ret_root);
/* Like call_run(), but returns the response body as a string. Call free() on *ret_text. */
int call_text(struct tierkv_client *client, const struct call *call, char **ret_text);

enum {
    CALL_KEEPS = 1, /* A put keeps the key's lease and expiry, unless it specifies new ones */
    CALL_DRY = 2,   /* Check the transaction without applying it */
    /* Do not retry if the server's checks have timed out, because the caller can send less instead. */
    CALL_MAY_SPLIT = 4,
    CALL_ASSUMES_WRITE = 8, /* With CALL_DRY: the right to read is enough */
};
/* Special ttl_ms for a put that removes the key's lease and expiry, even with CALL_KEEPS. */
#define CALL_PERMANENT UINT64_MAX
/* Runs a transaction like tierkv_txn(). `options` is a bit mask of the options above. */
int call_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
             size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
             unsigned options, uint64_t *ret_revision);

/* Like tierkv_get_row(), but the read does not influence in which tier the value is kept. */
int call_peek_row(struct tierkv_client *client, const void *key, size_t key_len,
                  enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row);

/* Sleeps for `ms` milliseconds, or until the client is cancelled. */
void call_sleep(const struct tierkv_client *client, uint64_t ms);

/* Forgets the status and the error of the last response. */
void call_error_clear(struct tierkv_client *client);
/* Sets the client's error text, and returns `error`. Use it for errors that the client detects
 * itself, such as an invalid argument or a malformed response. */
int call_fail(struct tierkv_client *client, int error, const char *text);
/* Builds the path and query of a request for a key, with endpoint_key_target(). The caller frees
 * *ret_target. Returns 0, TIERKV_INVALID for an invalid key length, or TIERKV_NO_MEMORY. */
int call_target(struct tierkv_client *client, const char *prefix, const void *key, size_t key_len,
                const char *query, char **ret_target);

#endif
