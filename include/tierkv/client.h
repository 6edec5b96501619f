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
 * Each call blocks until it has a result or its time is up. The client finds the leader by itself,
 * and tries other nodes when one does not answer.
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
/* The message for a TIERKV_ code, or for 0. A constant string, never NULL. */
const char *tierkv_strerror(int error);

/* The version of the library that the program runs with, in the form of TIERKV_VERSION. A constant
 * string. */
const char *tierkv_version(void);

/* How recent the result of a read must be.
 *
 * - default: the leader's state. It can be stale for a moment while leadership changes.
 * - consistent: never stale. The leader first confirms with a majority that it still leads.
 * - stale: the state of any node, which may lag behind the leader.
 */
enum tierkv_level { TIERKV_LEVEL_DEFAULT, TIERKV_LEVEL_CONSISTENT, TIERKV_LEVEL_STALE };

/* The longest key of a client with `long_keys`. */
#define TIERKV_LONG_KEY_BYTES_MAX 2048

struct tierkv_client;

struct tierkv_client_options {
    const char *endpoints; /* "[https://]host:port[,…]"; the default port is 8091 */
    uint32_t timeout_ms;   /* Limit for one call with all its redirects and retries; 0 means 5000 */
    /* 1: keys have up to TIERKV_LONG_KEY_BYTES_MAX bytes. 0: up to 511. A longer key is then
     * TIERKV_INVALID, and lists and watches omit it from their rows and prefixes. */
    int long_keys;
};

/* Creates a client, but opens no connection yet. The caller closes it. Returns TIERKV_INVALID if an
 * endpoint is not an address, or TIERKV_NO_MEMORY. Any thread may call it. */
int tierkv_client_open(const struct tierkv_client_options *options,
                       struct tierkv_client **ret_client);

/* Whom the client trusts, and who it is. A text that is NULL or empty is not set. The files have the format
 * PEM, and are read for each new connection.
 *
 *     struct tierkv_security security = {.size = sizeof(security), .authority = "ca.pem", .token = token};
 */
struct tierkv_security {
    size_t size;           /* sizeof(struct tierkv_security): later releases may add members */
    const char *authority; /* File of those who sign the servers' certificates; else the system's */
    const char *certificate; /* File of the client's certificate, with its chain */
    const char *key;         /* File of its key, without a passphrase; else `certificate` has it */
    const char *token;       /* A user's token, or a login */
    const char *user;        /* With `password`, in place of a token */
    const char *password;
};

/* As tierkv_client_open(). The texts are copied; `security` may be NULL. Also returns TIERKV_INVALID for a key
 * without a certificate, a user without a password or with a colon, a password without a user, a token with
 * a user or a control character, and for members that this library does not know.
 *
 * With an authority or a certificate, an endpoint without a scheme means https. A token or password goes to
 * the leader that a node names. After https the client never goes on without TLS.
 *
 * A call returns TIERKV_REFUSED at once if the identity is missing or wrong (tierkv_client_status() is 401),
 * lacks the right (403), or after too many wrong passwords (429). It returns TIERKV_TLS at once if TLS fails
 * with the leader or with all endpoints. tierkv_client_error_text() then names the cause and the remedy. */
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
/* The server's `code` for that failure, such as "compacted"; empty if there is none. */
const char *tierkv_client_error_code(const struct tierkv_client *client);
/* The HTTP status of the last call's answer; 0 if there was none. */
long tierkv_client_status(const struct tierkv_client *client);

/* Reads and writes.
 *
 * A key has 1 to 511 bytes, or more with `long_keys`. `ret_revision` and `ret_mod_revision` may be NULL.
 *
 * The client repeats a write if the server did not carry it out, or if the connection broke.
 * All tries carry one Idempotency-Key, so the cluster carries the write out once. Only a server of
 * release 0.1 may do it twice.
 *
 * TIERKV_OUTCOME_UNKNOWN means that one try may have happened, and that no later try succeeded in
 * time. Read the key with TIERKV_LEVEL_CONSISTENT before you write again.
 *
 * A rule's refusal is TIERKV_REFUSED, at once. tierkv_client_error_code() is then "rule_violated" or
 * "quota_exceeded", and the text names key, rule and place. At a rule's rate limit the client waits as long
 * as the server asks. If its time is too short for that, it returns TIERKV_UNAVAILABLE and "quota_exceeded".
 *
 * TIERKV_UNREACHABLE is returned at once if all endpoints refuse connections. If a server answered
 * recently, the client first waits for one to start again.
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
    int secret;       /* 1: a rule withholds the value, since the user lacks the right admin */
    uint64_t flags;
    uint64_t expires_ms;
    void *value; /* Followed by a NUL; never NULL */
    size_t value_len;
    char *user; /* Who made the change; NULL: not known */
    char *from; /* The address from which it came; NULL: not known */
    char *note; /* What the writer has said about the change; NULL: nothing */
};

struct tierkv_versions {
    struct tierkv_key_version *versions; /* The newest first */
    size_t n;
    uint64_t next;   /* There are older ones: pass this as `before`. 0: there are none */
    uint64_t oldest; /* The node's history has all changes from this revision on */
    char *json;      /* The server's answer, with a NUL at the end */
};

/* Reads the versions of a key before the revision `before`, or the newest ones if it is 0. Returns at
 * most `limit`, which the server allows to be up to 1000; 0 means 100. Large values make them fewer.
 * Returns TIERKV_NOT_FOUND if the history knows no version and the key does not exist, and
 * TIERKV_REFUSED if the node keeps no history. Call tierkv_versions_free() on *ret_versions. */
int tierkv_history(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t before, unsigned limit,
                   struct tierkv_versions **ret_versions);
/* `versions` may be NULL. */
void tierkv_versions_free(struct tierkv_versions *versions);

struct tierkv_erasure {
    uint64_t serial;   /* The cluster counts its erasures from 1 on */
    uint64_t revision; /* Versions that were replaced or deleted by then are erased */
    char **
        lagging; /* Names of the members that have not confirmed it. They erase when they catch up */
    size_t n_lagging;
};

/* Erases the earlier versions of a key on all members, for good. The current value stays. Needs the right admin.
 * `ret_erasure` may be NULL; else call tierkv_erasure_free() on *ret_erasure. */
int tierkv_erase(struct tierkv_client *client, const void *key, size_t key_len,
                 struct tierkv_erasure **ret_erasure);
/* The same for all keys that begin with the prefix. An empty one is TIERKV_INVALID. */
int tierkv_erase_prefix(struct tierkv_client *client, const void *prefix, size_t prefix_len,
                        struct tierkv_erasure **ret_erasure);
/* `erasure` may be NULL. */
void tierkv_erasure_free(struct tierkv_erasure *erasure);

/* A key with what is known of it. */
struct tierkv_row {
    char *key; /* Followed by a NUL, as is the value */
    size_t key_len;
    char *value; /* NULL: it was not asked for, or the key was deleted */
    size_t value_len;
    uint64_t revision;   /* Of the last change */
    uint64_t created;    /* Revision that created the key; 0: not known */
    uint64_t version;    /* How often it was set since then; 0: not known */
    uint64_t flags;      /* The writer's own number */
    uint64_t expires_ms; /* Unix time in milliseconds at which the key ends; 0: never */
    uint64_t lease;      /* The key ends with this lease; 0: with none */
    uint64_t holder;     /* The lease that holds the key as a lock; 0: none */
    uint64_t token;      /* Of the lock */
    int deleted;         /* Only in tierkv_watch(): the key was deleted */
    /* Only in tierkv_list() with `details`, as on the node that has answered */
    const char *tier; /* "hot", "warm" or "cold", a static string; NULL: not known */
    uint64_t size;    /* Bytes of the value */
    unsigned heat;    /* 0 to 15: about how often the key was accessed recently */
};

/* Reads a key with all that is known of it. `revision`: as it was then; 0: as it is. Call
 * tierkv_row_free() on *ret_row. TIERKV_GONE: the history does not reach back so far. */
int tierkv_get_row(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row);
/* `row` may be NULL. */
void tierkv_row_free(struct tierkv_row *row);

struct tierkv_list_options {
    const void *prefix; /* All keys that begin with it; NULL: all keys */
    size_t prefix_len;
    enum tierkv_level level;
    unsigned limit; /* Keys in one answer; 0: as the server likes */
    int keys_only;  /* 1: without values */
    const char
        *delimiter;    /* Not NULL: keys that have it behind the prefix are named once, up to it */
    uint64_t revision; /* The keys as they were then; 0: as they are */
    const char *next;  /* From the answer before, to go on; NULL: from the beginning */
    int peek;          /* 1: the read counts as no access, and moves no value to a faster tier */
    int details;       /* 1: rows have tier, size and heat. Implies `peek`. Needs release 0.3 */
};

struct tierkv_rows {
    struct tierkv_row *rows; /* By key */
    size_t n;
    uint64_t revision; /* All of this is the state at this revision */
    char **prefixes;   /* With a delimiter: the beginnings of the keys that were not listed */
    size_t n_prefixes;
    char *next; /* There is more: pass this to the next call. NULL: this is the end */
    char *json; /* The server's answer, with a NUL at the end */
};

/* Reads keys in order. Call tierkv_rows_free() on *ret_rows. TIERKV_GONE: the state at that revision is
 * gone. */
int tierkv_list(struct tierkv_client *client, const struct tierkv_list_options *options,
                struct tierkv_rows **ret_rows);
/* `rows` may be NULL. */
void tierkv_rows_free(struct tierkv_rows *rows);

/* Sets a key to the value that it had at an earlier revision. TIERKV_NOT_FOUND: there was no such key
 * then. TIERKV_GONE: the history does not reach back so far. The key keeps its lease and its expiry;
 * one that has ended with them is refused. */
int tierkv_rollback(struct tierkv_client *client, const void *key, size_t key_len,
                    uint64_t revision, uint64_t *ret_revision);

/* Transactions: several changes at once, if all conditions hold. */

enum tierkv_field {
    TIERKV_FIELD_REVISION, /* Of the last change; 0: the key does not exist */
    TIERKV_FIELD_CREATED,
    TIERKV_FIELD_VERSION,
    TIERKV_FIELD_LEASE,
    TIERKV_FIELD_TOKEN, /* Of a lock */
    TIERKV_FIELD_VALUE  /* Compares `value`, all others `number` */
};

struct tierkv_condition {
    const void *key;
    size_t key_len;
    enum tierkv_field field;
    int differs; /* 1: the condition is that they are not equal */
    uint64_t number;
    const void *value;
    size_t value_len;
};

enum tierkv_change { TIERKV_CHANGE_PUT, TIERKV_CHANGE_DELETE, TIERKV_CHANGE_DELETE_PREFIX };

struct tierkv_operation {
    enum tierkv_change change;
    const void *key;
    size_t key_len;
    /* The rest is for a put */
    const void *value;
    size_t value_len;
    uint64_t flags;
    uint64_t ttl_ms; /* The key ends after this time; 0: never */
    uint64_t lease;  /* The key ends with this lease; 0: with none */
};

/* Makes all changes, which get one revision, or none. Each list has at most 4096 members. It is carried
 * out once, even if the client has to repeat the request. TIERKV_CHANGED: a condition does not hold, and
 * nothing was changed. */
int tierkv_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
               size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
               uint64_t *ret_revision);
/* POST /txn with a body as docs/reference/api.md describes it, which can do more. With `else`,
 * `get` or a condition on a value it is not repeated if it may have been carried out. *ret_json is the answer, with a
 * NUL at the end. The caller must free() it. */
int tierkv_txn_json(struct tierkv_client *client, const char *body, char **ret_json);

/* Leases and locks. */

/* Makes a lease, which ends if it is not renewed for this time. */
int tierkv_lease_grant(struct tierkv_client *client, uint64_t ttl_ms, uint64_t *ret_lease);
/* Gives the lease its whole time again. TIERKV_NOT_FOUND: it is over. */
int tierkv_lease_renew(struct tierkv_client *client, uint64_t lease);
/* Ends the lease, and with it its keys and locks. */
int tierkv_lease_end(struct tierkv_client *client, uint64_t lease);
/* The JSON body of GET /lease/ID: how much time is left, and its keys. It ends with a NUL. The caller
 * must free() it. */
int tierkv_lease_get(struct tierkv_client *client, uint64_t lease, char **ret_json);

struct tierkv_lock_options {
    uint64_t ttl_ms;   /* The lock is lost if its lease is not renewed for this time; 0: 15 s */
    uint64_t wait_ms;  /* How long to wait for it; 0: not at all; UINT64_MAX: for ever */
    const void *value; /* The key's value while it is locked, such as who holds it; may be NULL */
    size_t value_len;
};

struct tierkv_holding {
    uint64_t lease; /* Renew it, or the lock is lost. It belongs to the lock */
    uint64_t token; /* Grows with each holder: others may refuse writes with an older one */
};

/* Locks a key. TIERKV_LOCKED: another client held it all the time. Once a server has been reached, the wait goes
 * on through failovers and outages, and keeps its place in the queue. Renew the lease before you rely on the
 * lock: it lasts for ttl_ms from the start of a successful renewal. */
int tierkv_lock(struct tierkv_client *client, const void *key, size_t key_len,
                const struct tierkv_lock_options *options, struct tierkv_holding *ret_lock);
/* Releases it, and ends its lease. TIERKV_NOT_FOUND or TIERKV_REFUSED: it was lost before. */
int tierkv_unlock(struct tierkv_client *client, const void *key, size_t key_len,
                  const struct tierkv_holding *lock);

/* Watches. */

struct tierkv_watch_options {
    const void *key;
    size_t key_len;
    int is_prefix;     /* 1: all keys that begin with `key`, which may be empty */
    uint64_t after;    /* Only changes after this revision; 0: from now on */
    uint32_t quiet_ms; /* `changed` is called after this time even if there is no change; 0: 30 s */
};

/* Gets changes in the order in which they happened. All changes of one revision come in one call, and
 * none comes twice. `revision`: pass it as `after` to go on later. `n` may be 0: nothing has changed up
 * to that revision. The rows are valid during the call. Returns 0 to go on. */
typedef int (*tierkv_changed)(void *context, const struct tierkv_row *rows, size_t n,
                              uint64_t revision);

/* Waits for changes, and calls `changed` for them. Ends only if `changed` returns something else than 0,
 * which is the result; if the client is cancelled; or with TIERKV_GONE: changes after the last revision
 * are gone, so read the keys anew; or with TIERKV_REFUSED or TIERKV_TLS, such as when its right has ended.
 * If nodes fail, it goes on with others. Only if none has ever answered, it returns an error such as
 * TIERKV_UNREACHABLE. */
int tierkv_watch(struct tierkv_client *client, const struct tierkv_watch_options *options,
                 tierkv_changed changed, void *context);

/* The same on a thread of its own, which calls `changed`. If the watch ends by itself, the thread calls
 * `ended` with the result and a sentence that explains it; `ended` may be NULL. The options are copied.
 * Returns TIERKV_INVALID or TIERKV_NO_MEMORY if it cannot begin. */
struct tierkv_watcher;
int tierkv_watch_start(const struct tierkv_client_options *client_options,
                       const struct tierkv_watch_options *options, tierkv_changed changed,
                       void (*ended)(void *context, int result, const char *text), void *context,
                       struct tierkv_watcher **ret_watcher);
/* The same with a client as from tierkv_client_open_secure(). */
int tierkv_watch_start_secure(const struct tierkv_client_options *client_options,
                              const struct tierkv_security *security,
                              const struct tierkv_watch_options *options, tierkv_changed changed,
                              void (*ended)(void *context, int result, const char *text),
                              void *context, struct tierkv_watcher **ret_watcher);
/* Ends the watch, and waits until the thread has ended. Neither function is called afterwards. Not from
 * within them. `watcher` may be NULL. */
void tierkv_watch_stop(struct tierkv_watcher *watcher);

/* GET /backup: the whole state of the cluster at one revision, as a file for `tierkvd --restore`.
 *
 * `sink` gets the bytes as they arrive, and returns 0 to go on. With TIERKV_LEVEL_STALE any node
 * answers, with what it has. The client's time limit counts until the first byte.
 *
 * TIERKV_UNREACHABLE: the connection broke. The server keeps the snapshot for a while. To go on, give
 * the backup's id and the number of the next part; `tierkv backup` does that. TIERKV_GONE: no node has
 * that snapshot any more. TIERKV_CANCELLED: `sink` returned something else than 0. */
struct tierkv_backup_options {
    enum tierkv_level level;
    uint64_t id;   /* 0: a new backup */
    uint32_t part; /* 0 for a new backup */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
};
int tierkv_backup(struct tierkv_client *client, const struct tierkv_backup_options *backup);
/* The same, with more choices. A backup fails with TIERKV_UNAVAILABLE and the code "backup_damaged" if no member has a good
 * copy of a value. If `skips_damaged` is not 0, it leaves such values out. */
int tierkv_backup_with(struct tierkv_client *client, const struct tierkv_backup_options *backup,
                       int skips_damaged);
/* GET /backup/history: the history up to the revision of a backup. `sink` gets one whole piece at a time;
 * `tierkv backup --history` adds them to the file. After a failure it may be called again; the new pieces then follow. */
int tierkv_backup_history(struct tierkv_client *client, uint64_t revision,
                          int (*sink)(void *context, const void *bytes, size_t n), void *context);

/* The JSON bodies of GET /status and GET /members, as any node answers them. They end with a NUL.
 * The caller must free() them. */
int tierkv_status(struct tierkv_client *client, char **ret_json);
int tierkv_members(struct tierkv_client *client, char **ret_json);

/* A node, for tierkv_join() and tierkv_member_replace(). Its addresses have the form "host:port". */
struct tierkv_node {
    const char *name;
    const char *http_address;
    const char *raft_address;
    const char *version;  /* NULL if not known */
    uint64_t incarnation; /* Random number of its data directory; 0 if not known */
};

/* POST /join: adds a node to the cluster. Returns when the node is a voter with these addresses. */
int tierkv_join(struct tierkv_client *client, const struct tierkv_node *node);
/* POST /observers: adds a node as an observer, a member without a vote. A node that is a member
 * keeps its role. The server refuses while a member has a version before 0.2.0. */
int tierkv_observe(struct tierkv_client *client, const struct tierkv_node *node);
/* DELETE /members/NAME: removes a member. Returns when the member is out, or TIERKV_NOT_FOUND if
 * there is no such member. The server refuses if the other nodes would lose their majority, unless
 * `force` is 1. */
int tierkv_member_remove(struct tierkv_client *client, const char *name, int force);
/* POST /members/NAME/replace: puts `node` in the place of a member. Returns when the node is a voter
 * and the member is out. The server refuses while the member is alive, unless `force` is 1. */
int tierkv_member_replace(struct tierkv_client *client, const char *name,
                          const struct tierkv_node *node, int force);
/* POST /members/NAME/promote: gives an observer a vote, once it is up to date. */
int tierkv_member_promote(struct tierkv_client *client, const char *name);
/* POST /members/NAME/demote: makes a voter an observer. The server refuses if the other voters would
 * have no majority, unless `force` is 1. */
int tierkv_member_demote(struct tierkv_client *client, const char *name, int force);
/* POST /transfer: makes the voter `name` the leader, or any other voter if `name` is NULL. */
int tierkv_transfer(struct tierkv_client *client, const char *name);
/* The server's JSON answer to the last of the calls above that change members, or "" if that call failed. Never
 * NULL. Valid until the next of these calls. */
const char *tierkv_client_change(const struct tierkv_client *client);

#ifdef __cplusplus
}
#endif

#endif
