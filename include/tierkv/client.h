/* libtierkv: a C client for TierKV.
 *
 *     struct tierkv_client_options options = {.endpoints = "10.0.0.1:8091,10.0.0.2:8091"};
 *     struct tierkv_client *client;
 *     if (tierkv_client_open(&options, &client) == 0) {
 *         if (tierkv_put(client, "colour", 6, "blue", 4, NULL) != 0) {
 *             fprintf(stderr, "%s\n", tierkv_client_error_text(client));
 *         }
 *         tierkv_client_close(client);
 *     }
 *
 * Each call blocks until it has a result or its time is up. The client finds the leader by itself.
 * It leaves a node that has fallen silent within a fraction of a second, if another endpoint can
 * serve the call. It waits for a slow node that shows signs of life. To tell the two apart, a late
 * call starts short-lived threads, which block all signals.
 *
 * Functions return 0 or a negative TIERKV_ code. On failure they leave their results untouched.
 *
 * Threads: only one thread at a time may use a client. The exception is tierkv_client_cancel(). For
 * parallel calls, open one client for each thread.
 *
 * The client uses libcurl. It speaks HTTP/2, and HTTP/1.1 for large values. It keeps connections
 * open between calls. For TLS and users see tierkv_client_open_secure().
 */
#ifndef TIERKV_CLIENT_H
#define TIERKV_CLIENT_H

#include "tierkv/version.h"

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The error codes: X(name, value, message). */
#define TIERKV_CLIENT_ERRORS(X)                                                                    \
    X(TIERKV_NOT_FOUND, -1, "no such key")                                                         \
    X(TIERKV_UNREACHABLE, -2, "no endpoint answered")                                              \
    X(TIERKV_TIMEOUT, -3, "no answer in time")                                                     \
    X(TIERKV_REFUSED, -4, "the server refused the request")                                        \
    X(TIERKV_UNAVAILABLE, -5, "the cluster cannot serve the request")                              \
    X(TIERKV_OUTCOME_UNKNOWN, -6, "the write may or may not have happened")                        \
    X(TIERKV_INVALID, -7, "an argument is out of its range")                                       \
    X(TIERKV_NO_MEMORY, -8, "out of memory")                                                       \
    X(TIERKV_PROTOCOL, -9, "the answer was not understood")                                        \
    X(TIERKV_CANCELLED, -10, "the call was cancelled")                                             \
    X(TIERKV_GONE, -11, "the server no longer has what was asked for")                             \
    X(TIERKV_CHANGED, -12, "a condition does not hold")                                            \
    X(TIERKV_LOCKED, -13, "another client holds the lock")                                         \
    X(TIERKV_TLS, -14, "TLS has failed")

enum tierkv_client_error {
#define TIERKV_ENUMERATOR_(name, code, message) name = code,
    TIERKV_CLIENT_ERRORS(TIERKV_ENUMERATOR_)
#undef TIERKV_ENUMERATOR_
};
/* Returns the message for a TIERKV_ code, or for 0. The result is a constant string, never NULL. */
const char *tierkv_strerror(int error);

/* Returns the version of the library that the program runs with, as a constant string in the form
 * of TIERKV_VERSION. */
const char *tierkv_version(void);

/* How recent the result of a read must be.
 *
 * - default: the leader's state. It can be stale for a moment while leadership changes.
 * - consistent: never stale. The leader first confirms with a majority that it still leads.
 * - stale: the state of any node, which may lag behind the leader.
 */
enum tierkv_level { TIERKV_LEVEL_DEFAULT, TIERKV_LEVEL_CONSISTENT, TIERKV_LEVEL_STALE };

/* Maximum length of a key. */
#define TIERKV_LONG_KEY_BYTES_MAX 2048

struct tierkv_client;

struct tierkv_client_options {
    const char *endpoints; /* "[https://]host:port[,…]"; the default port is 8091 */
    uint32_t timeout_ms;   /* Limit for one call with all its redirects and retries; 0 means 5000 */
};

/* Creates a client, but opens no connection yet. The caller closes it. Returns TIERKV_INVALID if an
 * endpoint is not an address, or TIERKV_NO_MEMORY. Any thread may call it. */
int tierkv_client_open(const struct tierkv_client_options *options,
                       struct tierkv_client **ret_client);

/* The TLS settings and credentials of a client. A string that is NULL or empty counts as not set.
 * The files are in PEM format, and are read for each new connection.
 *
 *     struct tierkv_security security = {
 *         .size = sizeof(security), .authority = "ca.pem", .token = token};
 */
struct tierkv_security {
    /* Set this to sizeof(struct tierkv_security), so that later releases can add fields. */
    size_t size;
    /* File with the CA certificates that verify the servers. If not set, the system's CAs are used.
     */
    const char *authority;
    const char *certificate; /* File of the client's certificate, with its chain */
    /* File with the client's private key, without a passphrase. If not set, the key is read from
     * the file `certificate`. */
    const char *key;
    const char *token; /* A user's token, or a session token from a login */
    const char *user;  /* User name. Give `user` and `password`, or else `token` */
    const char *password;
    /* File with an ID token (a JWT) of a CI job or a pod, in place of `token` or `user`. */
    const char *id_token_file;
};

/* Creates a client like tierkv_client_open(), with TLS settings and credentials. The strings are
 * copied; `security` may be NULL. Also returns TIERKV_INVALID for:
 *
 * - a key without a certificate;
 * - a user without a password, a password without a user, or a user name with a colon;
 * - a token together with a user, or a token with a control character;
 * - `id_token_file` together with a token or a user;
 * - fields of `security` that this release of the library does not know.
 *
 * If `authority` or `certificate` is set, an endpoint without a scheme means https. With only a
 * token, a password or an ID token, it means https unless it is on loopback. Then the client uses
 * TLS for all other machines, unless an endpoint says http://. A server is refused if a revocation
 * list (CRL) in `authority` has its certificate; TLS needs a libcurl built with OpenSSL. If a node
 * redirects to the leader, the client also sends the token or password to the leader. A request
 * that began with https keeps using TLS, even if the redirect names plain HTTP.
 *
 * A call returns TIERKV_REFUSED at once if the credentials are missing or wrong
 * (tierkv_client_status() is 401), if the user lacks the right (403), or after too many wrong
 * passwords (429). It returns TIERKV_TLS at once if TLS fails with the leader or with all
 * endpoints. tierkv_client_error_text() then names the cause and the remedy.
 *
 * With `id_token_file`, the first call exchanges the file's token for a session. Later calls renew
 * the session after a third of its life, so it outlasts the token. After a 401, or if no call has
 * renewed the session in time, the client reads the file and signs in again. If a sign-in fails,
 * the call has changed nothing, and returns:
 *
 * - TIERKV_REFUSED with the code "no_trust" if no role trusts the token;
 * - TIERKV_REFUSED with the code "bad_id_token" if the token is wrong or has expired;
 * - TIERKV_INVALID with the code "id_token_file" if the file has no token;
 * - TIERKV_UNAVAILABLE with the code "provider_unavailable" if the node lacks the provider's keys.
 *
 * Once the client has signed in, a bad token is TIERKV_UNAVAILABLE too. Watches and waits for locks
 * then continue when the file gets a new token.
 */
int tierkv_client_open_secure(const struct tierkv_client_options *options,
                              const struct tierkv_security *security,
                              struct tierkv_client **ret_client);
/* Closes all connections and frees the client. `client` may be NULL. */
void tierkv_client_close(struct tierkv_client *client);
/* Cancels the current call and all later ones. Any thread may call this until the client is closed.
 * The calls return TIERKV_CANCELLED at once. A write that may have happened returns
 * TIERKV_OUTCOME_UNKNOWN instead. */
void tierkv_client_cancel(struct tierkv_client *client);

/* Describes the last failure in one sentence, with the server's own message if there is one. Valid
 * until the next call. */
const char *tierkv_client_error_text(const struct tierkv_client *client);
/* Returns the server's error code for the last failure, such as "compacted", or "" if there is
 * none. */
const char *tierkv_client_error_code(const struct tierkv_client *client);
/* Returns the HTTP status of the last call's response, or 0 if no response came. */
long tierkv_client_status(const struct tierkv_client *client);

/* Reads and writes.
 *
 * A key has 1 to TIERKV_LONG_KEY_BYTES_MAX bytes. `ret_revision` and `ret_mod_revision` may be
 * NULL.
 *
 * The client retries a write if the server did not execute it, if the connection broke, or if the
 * node fell silent. All attempts carry the same Idempotency-Key header, so the cluster executes the
 * write once.
 *
 * TIERKV_OUTCOME_UNKNOWN means that one attempt may have been executed, and that no later attempt
 * succeeded in time. Read the key with TIERKV_LEVEL_CONSISTENT before you write again.
 *
 * If a rule refuses a write, the call returns TIERKV_REFUSED at once. tierkv_client_error_code() is
 * then "rule_violated" or "quota_exceeded", and the error text names the key, the rule and the
 * place of the fault. At a rule's rate limit the client waits as long as the server asks. If the
 * timeout is too short for that wait, the call returns TIERKV_UNAVAILABLE with the code
 * "quota_exceeded".
 *
 * TIERKV_UNREACHABLE is returned at once if all endpoints refuse connections. If a server answered
 * recently, the client first waits for a server to restart.
 */

/* Reads a key. The caller must free() *ret_value, which is never NULL on success. */
int tierkv_get(struct tierkv_client *client, const void *key, size_t key_len,
               enum tierkv_level level, void **ret_value, size_t *ret_value_len,
               uint64_t *ret_mod_revision);
/* Sets a key. *ret_revision becomes the revision of this write. */
int tierkv_put(struct tierkv_client *client, const void *key, size_t key_len, const void *value,
               size_t value_len, uint64_t *ret_revision);
/* Deletes a key. Succeeds even if the key does not exist. */
int tierkv_delete(struct tierkv_client *client, const void *key, size_t key_len,
                  uint64_t *ret_revision);

/* One version of a key. */
struct tierkv_key_version {
    uint64_t revision;
    uint64_t time_ms; /* Unix time in milliseconds; 0: not known */
    int deleted;      /* 1: the key was deleted, and there is no value */
    /* 1: the value is withheld. A server rule declares the key secret, and the user lacks the right
     * `admin`. */
    int secret;
    uint64_t flags;
    uint64_t expires_ms;
    void *value; /* Followed by a NUL; never NULL */
    size_t value_len;
    char *user; /* Who made the change; NULL: not known */
    char *from; /* Address of the client that made the change; NULL: not known */
    char *note; /* The writer's note on the change; NULL if there is none */
};

struct tierkv_versions {
    struct tierkv_key_version *versions; /* Sorted from newest to oldest */
    size_t n;
    uint64_t next;   /* Pass this as `before` to read older versions; 0 if there are none */
    uint64_t oldest; /* The node's history has all changes from this revision on */
    char *json;      /* The server's response body, NUL-terminated */
};

/* Reads the versions of a key before the revision `before`, or the newest versions if `before` is
 * 0. Returns at most `limit` versions, and fewer if the values are large. The server allows a limit
 * of up to 1000; 0 means 100.
 *
 * Returns TIERKV_NOT_FOUND if the history has no version and the key does not exist, and
 * TIERKV_REFUSED if the node keeps no history. Call tierkv_versions_free() on *ret_versions.
 */
int tierkv_history(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t before, unsigned limit,
                   struct tierkv_versions **ret_versions);
/* Like tierkv_history(), for the versions whose signed-in user or given author has the name
 * `author`; NULL stands for all. The list is empty if there is no such version. */
int tierkv_history_by(struct tierkv_client *client, const void *key, size_t key_len,
                      enum tierkv_level level, uint64_t before, unsigned limit, const char *author,
                      struct tierkv_versions **ret_versions);
/* Frees the result of tierkv_history(). `versions` may be NULL. */
void tierkv_versions_free(struct tierkv_versions *versions);

/* Finds the store's revision at a time. `when` is a time in RFC 3339, or an age such as "10m". The
 * revision is 0 for a time before the store's first write.
 *
 * Returns TIERKV_GONE if the history does not cover the time. A time in the future, or one that the
 * cluster's clock has shown twice, is refused.
 */
int tierkv_revision_at(struct tierkv_client *client, const char *when, enum tierkv_level level,
                       uint64_t *ret_revision);

struct tierkv_erasure {
    /* Sequence number of this erasure. The cluster numbers all its erasures, starting at 1. */
    uint64_t serial;
    uint64_t revision; /* Versions that were replaced or deleted up to this revision are erased */
    /* Names of the members that have not confirmed the erasure. They erase when they catch up. */
    char **lagging;
    size_t n_lagging;
};

/* Permanently erases the earlier versions of a key on all members. The current value stays. Needs
 * the right `admin`. `ret_erasure` may be NULL; otherwise call tierkv_erasure_free() on
 * *ret_erasure. */
int tierkv_erase(struct tierkv_client *client, const void *key, size_t key_len,
                 struct tierkv_erasure **ret_erasure);
/* Like tierkv_erase(), for all keys that begin with the prefix. Returns TIERKV_INVALID if the
 * prefix is empty. */
int tierkv_erase_prefix(struct tierkv_client *client, const void *prefix, size_t prefix_len,
                        struct tierkv_erasure **ret_erasure);
/* Frees the result of tierkv_erase() or tierkv_erase_prefix(). `erasure` may be NULL. */
void tierkv_erasure_free(struct tierkv_erasure *erasure);

/* A key with its value and metadata. */
struct tierkv_row {
    char *key; /* Both `key` and `value` are followed by a NUL */
    size_t key_len;
    char *value; /* NULL if values were not requested, or the key was deleted */
    size_t value_len;
    uint64_t revision;   /* Revision of the key's last change */
    uint64_t created;    /* Revision that created the key; 0: not known */
    uint64_t version;    /* Number of puts since the key's creation; 0: not known */
    uint64_t flags;      /* A number that the writer has stored with the key */
    uint64_t expires_ms; /* Unix time in milliseconds at which the key expires; 0: never */
    uint64_t lease;      /* The key is deleted when this lease ends; 0: no lease */
    uint64_t holder;     /* The lease that holds the key as a lock; 0: none */
    uint64_t token;      /* Fencing token of the lock: a number that grows with each new holder */
    int deleted;         /* Only in tierkv_watch(): the key was deleted */
    /* The following fields are set only by tierkv_list() with `details`. They describe the key on
     * the node that answered. */
    const char *tier; /* "hot", "warm" or "cold", a static string; NULL: not known */
    uint64_t size;    /* Bytes of the value */
    unsigned heat;    /* 0 to 15: about how often the key was accessed recently */
};

/* Reads a key with its value and metadata, as it was at `revision`; 0 means the current state. Call
 * tierkv_row_free() on *ret_row. Returns TIERKV_GONE if the history no longer has that revision. */
int tierkv_get_row(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row);
/* Frees the result of tierkv_get_row(). `row` may be NULL. */
void tierkv_row_free(struct tierkv_row *row);

struct tierkv_list_options {
    const void *prefix; /* Lists only keys with this prefix; NULL: all keys */
    size_t prefix_len;
    enum tierkv_level level;
    unsigned limit; /* Maximum number of keys in one response; 0: the server's default */
    int keys_only;  /* 1: the rows have no values */
    /* If not NULL, groups keys like folders. Keys that contain this string after the prefix are
     * omitted, and `prefixes` of the result names each group once. */
    const char *delimiter;
    uint64_t revision; /* Lists the state at this revision; 0: the current state */
    const char *next;  /* `next` of the previous page; NULL for the first page */
    int peek;          /* 1: the read counts as no access, and moves no value to a faster tier */
    int details;       /* 1: rows have tier, size and heat. Implies `peek` */
    /* The list starts at this key, which need not exist, and must begin with the prefix. NULL: at
     * the first key. */
    const void *start;
    size_t start_len;
};

struct tierkv_rows {
    struct tierkv_row *rows; /* Sorted by key */
    size_t n;
    uint64_t revision; /* The rows show the state at this revision */
    char **prefixes;   /* With a delimiter: the common prefixes of the omitted keys */
    size_t n_prefixes;
    char *next; /* Cursor to pass as `next` for the following page; NULL on the last page */
    char *json; /* The server's response body, NUL-terminated */
};

/* Reads one page of keys, in key order. Call tierkv_rows_free() on *ret_rows. Returns TIERKV_GONE
 * if the server no longer has the state at the requested revision. */
int tierkv_list(struct tierkv_client *client, const struct tierkv_list_options *options,
                struct tierkv_rows **ret_rows);
/* Frees the result of tierkv_list(). `rows` may be NULL. */
void tierkv_rows_free(struct tierkv_rows *rows);
/* Counts the keys of a prefix. Of the options, only `prefix`, `start`, `level` and `revision`
 * apply. The count is as of *ret_revision; `ret_revision` may be NULL. */
int tierkv_count(struct tierkv_client *client, const struct tierkv_list_options *options,
                 uint64_t *ret_count, uint64_t *ret_revision);

struct tierkv_prefix {
    const void *prefix; /* Must not be empty */
    size_t prefix_len;
};

/* Reads all keys of 1 to 4096 prefixes in one request, at one revision. The keys and values may
 * have 32 MiB together. ret_rows[i] gets the keys of prefixes[i]; its `next` and `json` are NULL.
 * Call tierkv_rows_free() on each of the `n` results. */
int tierkv_list_prefixes(struct tierkv_client *client, const struct tierkv_prefix *prefixes,
                         size_t n, enum tierkv_level level, struct tierkv_rows **ret_rows);

/* Sets a key to the value that it had at an earlier revision. The key keeps its lease and its
 * expiry. If the key is absent because its lease or TTL has ended, the server refuses.
 *
 * Returns TIERKV_NOT_FOUND if the key did not exist at that revision, and TIERKV_GONE if the
 * history no longer has that revision.
 */
int tierkv_rollback(struct tierkv_client *client, const void *key, size_t key_len,
                    uint64_t revision, uint64_t *ret_revision);

/* Transactions: several changes at once, if all conditions hold. */

enum tierkv_field {
    TIERKV_FIELD_REVISION, /* Revision of the last change; 0: the key does not exist */
    TIERKV_FIELD_CREATED,
    TIERKV_FIELD_VERSION,
    TIERKV_FIELD_LEASE,
    TIERKV_FIELD_TOKEN, /* Fencing token of a lock */
    /* Compared with the condition's `value`. All other fields are compared with its `number`. */
    TIERKV_FIELD_VALUE,
    /* `key` is a prefix, which has the same versions of the same keys as at the revision `number`.
     * If the history no longer has that revision, the transaction may fail with TIERKV_GONE. */
    TIERKV_FIELD_UNCHANGED_SINCE
};

struct tierkv_condition {
    const void *key;
    size_t key_len;
    enum tierkv_field field;
    int differs; /* 0: the field must equal `number` or `value`; 1: it must differ */
    uint64_t number;
    const void *value;
    size_t value_len;
};

enum tierkv_change { TIERKV_CHANGE_PUT, TIERKV_CHANGE_DELETE, TIERKV_CHANGE_DELETE_PREFIX };

struct tierkv_operation {
    enum tierkv_change change;
    const void *key;
    size_t key_len;
    /* Only a put uses the following fields. */
    const void *value;
    size_t value_len;
    uint64_t flags;
    uint64_t ttl_ms; /* The key expires after this time; 0: never */
    uint64_t lease;  /* The key is deleted when this lease ends; 0: no lease */
};

/* Executes all operations atomically, with one revision, if all conditions hold. Each array has at
 * most 4096 elements. The transaction is executed once, even if the client has to retry the
 * request. Returns TIERKV_CHANGED, and changes nothing, if a condition does not hold. */
int tierkv_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
               size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
               uint64_t *ret_revision);
/* Sends a transaction as JSON to POST /txn (docs/reference/transactions.md), which offers more than
 * tierkv_txn(). A transaction that writes, and has `else`, `get` or a condition on a value, is not retried if it may
 * have been executed. *ret_json is the NUL-terminated response. The caller must free() it. */
int tierkv_txn_json(struct tierkv_client *client, const char *body, char **ret_json);
/* Like tierkv_txn_json(), for a transaction without put, delete and token, at a read level. Another
 * transaction fails with TIERKV_INVALID, unless the level is the default one. */
int tierkv_txn_read_json(struct tierkv_client *client, const char *body, enum tierkv_level level,
                         char **ret_json);

/* ---- Leases, which expire unless they are renewed, and locks that are held by leases ---- */

/* Creates a lease, which expires if it is not renewed for `ttl_ms`. */
int tierkv_lease_grant(struct tierkv_client *client, uint64_t ttl_ms, uint64_t *ret_lease);
/* Renews the lease for its full TTL. Returns TIERKV_NOT_FOUND if the lease has already ended. */
int tierkv_lease_renew(struct tierkv_client *client, uint64_t lease);
/* Ends the lease, which deletes its keys and releases its locks. */
int tierkv_lease_end(struct tierkv_client *client, uint64_t lease);
/* Reads the remaining time and the keys of a lease. *ret_json is the NUL-terminated response to GET
 * /lease/ID. The caller must free() it. */
int tierkv_lease_get(struct tierkv_client *client, uint64_t lease, char **ret_json);

struct tierkv_lock_options {
    uint64_t ttl_ms;   /* The lock is lost if its lease is not renewed for this time; 0: 15 s */
    uint64_t wait_ms;  /* How long to wait for the lock; 0: not at all; UINT64_MAX: for ever */
    const void *value; /* The key's value while it is locked, such as who holds it; may be NULL */
    size_t value_len;
};

struct tierkv_holding {
    uint64_t lease; /* The lock's own lease. The caller must renew it, or the lock is lost */
    /* Fencing token. It grows with each holder, so other systems can refuse writes with an older
     * token. */
    uint64_t token;
};

/* Locks a key. Returns TIERKV_LOCKED if another client held the lock during the whole wait. Once a
 * server has been reached, the wait continues through failovers and outages, and keeps its place in
 * the queue. Renew the lease before you rely on the lock: the lease lasts for ttl_ms from the start
 * of a successful renewal. */
int tierkv_lock(struct tierkv_client *client, const void *key, size_t key_len,
                const struct tierkv_lock_options *options, struct tierkv_holding *ret_lock);
/* Releases the lock, and ends its lease. Returns TIERKV_NOT_FOUND or TIERKV_REFUSED if the lock was
 * already lost. */
int tierkv_unlock(struct tierkv_client *client, const void *key, size_t key_len,
                  const struct tierkv_holding *lock);

/* ---- Watching a key or a prefix for changes ---- */

/* As tierkv_watch_options.after: all changes since the store began. */
#define TIERKV_AFTER_START UINT64_MAX

struct tierkv_watch_options {
    const void *key;
    size_t key_len;
    int is_prefix;  /* 1: all keys that begin with `key`, which may be empty */
    uint64_t after; /* Only changes after this revision; 0: from now on */
    /* The watch's callback is called after this time even if there is no change; 0: 30 s. It may
     * be called earlier. */
    uint32_t quiet_ms;
};

/* Callback of a watch. It receives the changes in the order in which they happened. All changes of
 * one revision come in one call, and no change comes twice. To resume the watch later, pass
 * `revision` as `after`. If `n` is 0, nothing has changed up to `revision`. The rows are valid only
 * during the call. Return 0 to continue the watch. */
typedef int (*tierkv_changed)(void *context, const struct tierkv_row *rows, size_t n,
                              uint64_t revision);

/* Waits for changes, and calls `changed` for them. If nodes fail, the watch continues on other
 * nodes. The function returns only in these cases:
 *
 * - `changed` returned a value other than 0. That value is the result.
 * - The client was cancelled.
 * - TIERKV_GONE: the server no longer has the changes after the last reported revision. Read the
 *   keys again.
 * - An error that is not retried, such as TIERKV_TLS, or TIERKV_REFUSED after the loss of a right.
 * - No node has ever answered. The result is an error such as TIERKV_UNREACHABLE.
 */
int tierkv_watch(struct tierkv_client *client, const struct tierkv_watch_options *options,
                 tierkv_changed changed, void *context);

/* Runs tierkv_watch() on a new thread, which calls `changed`. If the watch ends by itself, the
 * thread calls `ended` with the result and an error text; `ended` may be NULL. The options are
 * copied. Returns TIERKV_INVALID or TIERKV_NO_MEMORY if the watch cannot start. */
struct tierkv_watcher;
int tierkv_watch_start(const struct tierkv_client_options *client_options,
                       const struct tierkv_watch_options *options, tierkv_changed changed,
                       void (*ended)(void *context, int result, const char *text), void *context,
                       struct tierkv_watcher **ret_watcher);
/* Like tierkv_watch_start(), with TLS settings and credentials: see tierkv_client_open_secure(). */
int tierkv_watch_start_secure(const struct tierkv_client_options *client_options,
                              const struct tierkv_security *security,
                              const struct tierkv_watch_options *options, tierkv_changed changed,
                              void (*ended)(void *context, int result, const char *text),
                              void *context, struct tierkv_watcher **ret_watcher);
/* Ends the watch, and waits until its thread has ended. Neither `changed` nor `ended` is called
 * afterwards. Do not call this function from those callbacks. `watcher` may be NULL. */
void tierkv_watch_stop(struct tierkv_watcher *watcher);

/* tierkv_backup() downloads the whole state of the cluster at one revision (GET /backup), as a file
 * for `tierkvd --restore`.
 *
 * `sink` receives the bytes as they arrive, and returns 0 to continue. With TIERKV_LEVEL_STALE any
 * node may answer with its own state. The client's timeout applies only until the first byte.
 *
 * - TIERKV_UNREACHABLE: the connection broke. The server keeps the snapshot for a while. To resume,
 *   call again with the backup's id and the number of the next part, as `tierkv backup` does.
 * - TIERKV_GONE: no node has that snapshot any more.
 * - TIERKV_CANCELLED: `sink` returned a value other than 0.
 * - TIERKV_UNAVAILABLE with the code "backup_damaged": no member has a good copy of a value.
 */
struct tierkv_backup_options {
    enum tierkv_level level;
    uint64_t id;   /* Id of the backup to resume; 0 for a new backup */
    uint32_t part; /* Number of the part at which to resume; 0 for a new backup */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
    int skips_damaged; /* 1: omit the values of which no member has a good copy, instead of failing */
};
int tierkv_backup(struct tierkv_client *client, const struct tierkv_backup_options *backup);
/* Downloads the history up to the revision of a backup (GET /backup/history). The server sends it
 * in pieces, and `sink` receives one whole piece in each call. `tierkv backup --history` appends
 * the pieces to the backup file. After a failure you may call this function again, and append the
 * new pieces after the earlier ones. */
int tierkv_backup_history(struct tierkv_client *client, uint64_t revision,
                          int (*sink)(void *context, const void *bytes, size_t n), void *context);

/* These two functions read GET /status and GET /members from any node. *ret_json is the
 * NUL-terminated response. The caller must free() it. */
int tierkv_status(struct tierkv_client *client, char **ret_json);
int tierkv_members(struct tierkv_client *client, char **ret_json);

/* A node, for tierkv_join() and tierkv_member_replace(). Its addresses have the form "host:port".
 */
struct tierkv_node {
    const char *name;
    const char *http_address;
    const char *raft_address;
    const char *version;  /* The node's release of TierKV; NULL if not known */
    uint64_t incarnation; /* Random id of the node's data directory; 0 if not known */
};

/* POST /join: adds a node to the cluster. Returns when the node is a voter with these addresses. */
int tierkv_join(struct tierkv_client *client, const struct tierkv_node *node);
/* POST /observers: adds a node as an observer, a member without a vote. A node that is a member
 * keeps its role. */
int tierkv_observe(struct tierkv_client *client, const struct tierkv_node *node);
/* DELETE /members/NAME: removes a member. Returns when the member is out, or TIERKV_NOT_FOUND if
 * there is no such member. The server refuses if the other nodes would lose their majority, unless
 * `force` is 1. */
int tierkv_member_remove(struct tierkv_client *client, const char *name, int force);
/* POST /members/NAME/replace: puts `node` in the place of a member. Returns when the node is a
 * voter and the member is out. The server refuses while the member is alive, unless `force` is 1.
 */
int tierkv_member_replace(struct tierkv_client *client, const char *name,
                          const struct tierkv_node *node, int force);
/* POST /members/NAME/promote: gives an observer a vote, once it is up to date. */
int tierkv_member_promote(struct tierkv_client *client, const char *name);
/* POST /members/NAME/demote: makes a voter an observer. The server refuses if the other voters
 * would have no majority, unless `force` is 1. */
int tierkv_member_demote(struct tierkv_client *client, const char *name, int force);
/* POST /transfer: makes the voter `name` the leader, or any other voter if `name` is NULL. */
int tierkv_transfer(struct tierkv_client *client, const char *name);
/* The server's JSON answer to the last of the calls above that change members, or "" if that call
 * failed. Never NULL. Valid until the next of these calls. */
const char *tierkv_client_change(const struct tierkv_client *client);

#ifdef __cplusplus
}
#endif

#endif
