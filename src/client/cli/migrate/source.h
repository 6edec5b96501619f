/* The interface of the store that an import or export reads from: etcd, Consul or the cluster.
 *
 * The caller first reads a snapshot of all keys, with source_scan() and repeated calls of
 * source_next(). It can then call source_follow() repeatedly, to get the changes after that
 * snapshot.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_SOURCE_H
#define TIERKV_CLIENT_CLI_MIGRATE_SOURCE_H

#include "client/cli/cli.h"

#include "client/cli/migrate/fetch.h"
#include "client/cli/migrate/retry.h"

enum source_status {
    SOURCE_OK,
    SOURCE_AGAIN, /* A temporary failure, such as no response. The same call may be retried */
    SOURCE_ANEW, /* The source cannot continue from here, as after a compaction. Start a new scan */
    /* The source cannot deliver this key's exact bytes. The scan can go on with the next key. */
    SOURCE_ILLEGIBLE,
    SOURCE_REFUSED /* A permanent failure, which a retry does not fix */
};

struct source;

struct source_type {
    const char *name; /* The store's name in messages */
    /* The source's `id` is a hash of its address, so the same store may appear under several ids.
     */
    bool is_known_by_address;
    enum source_status (*scan)(struct source *source);
    enum source_status (*next)(struct source *source, const struct tierkv_row **ret_row);
    enum source_status (*follow)(struct source *source, uint64_t wait_ms,
                                 const struct tierkv_row **ret_rows, size_t *ret_n);
    /* Reads the source's latest revision into source->head. This callback is NULL if the revision
     * can only be learned by reading all keys. */
    enum source_status (*head_read)(struct source *source);
    void (*close)(struct source *source);
};

struct source {
    const struct source_type *type;
    const char *prefix; /* Only keys with this prefix are read */
    size_t prefix_len;
    uint64_t id;       /* Identifies the store. Known after the first source_next() */
    uint64_t revision; /* The keys and changes delivered so far form the state at this revision */
    uint64_t head;     /* The latest revision that the source is known to have */
    /* Only keys are needed: scans of this source, and of the store that it is copied into, may omit
     * the values. */
    bool omits_values;
    bool attached; /* source_follow() is connected to the store, so changes arrive as they happen */
    /* The source is unreachable, and the user has passed --source-gone. No more requests are sent,
     * and later changes may be missing. */
    bool is_gone;
    /* The source is etcd or Consul, and is read with a user, a token or a client certificate. */
    bool has_credentials;
    char error[1024]; /* The message of the last failure */
};

/* Each of these functions creates a source from the command line's options. They return an exit
 * code, and print their errors. */
int source_etcd_open(const struct cli *cli, struct source **ret_source);
int source_consul_open(const struct cli *cli, struct source **ret_source);
int source_cluster_open(struct cli *cli, struct source **ret_source);
/* Lends Consul's second connection, and its header line with the token, or NULL for that. */
struct fetch *source_consul_side(struct source *source, const char **ret_token);

/* Starts reading a snapshot of all keys under the prefix. */
static inline enum source_status source_scan(struct source *source)
{
    return source->type->scan(source);
}

/* Sets *ret_row to the scan's next key in ascending order, or to NULL at the end. The row is valid
 * until the next call. After SOURCE_AGAIN, the next call resumes at the same key. A row with a
 * nonzero `holder` is a lock that cannot be copied. */
static inline enum source_status source_next(struct source *source,
                                             const struct tierkv_row **ret_row)
{
    return source->type->next(source, ret_row);
}

/* Returns the next changes after the scan, as complete revisions in ascending order. Only a
 * revision that is too large for one transaction may take several calls. *ret_n is 0 if no change
 * arrives within `wait_ms`. The rows are valid until the next call. */
static inline enum source_status source_follow(struct source *source, uint64_t wait_ms,
                                               const struct tierkv_row **ret_rows, size_t *ret_n)
{
    return source->type->follow(source, wait_ms, ret_rows, ret_n);
}

static inline void source_close(struct source *source)
{
    if (source != NULL) {
        source->type->close(source);
    }
}

/* Returns the 64-bit FNV-1a hash. The algorithm must not change, because the cluster's history
 * stores source ids that were made with it. */
uint64_t source_hash(const void *text, size_t n);

/* Applies input_file_pem_admit() to the files that these environment variables name. Returns an
 * exit code. */
int source_pems_admit(const char *authority, const char *certificate, const char *key);
/* Formats an error message into source->error. Returns `status`. */
__attribute__((format(printf, 3, 4))) enum source_status
source_fail(struct source *source, enum source_status status, const char *format, ...);
/* Converts `status` into an exit code. SOURCE_ANEW becomes TARGET_ANEW, which tells the caller to
 * compare all keys again. For other failures it prints source->error, unless a signal has stopped
 * the import or export. */
int source_report(const struct source *source, enum source_status status);
/* Returns true, after a pause, if a request that ended with `status` should be retried. */
bool source_again(const struct source *source, struct retry *retry, enum source_status status);
/* Handles a failed request: stores fetch_error() as the source's error, switches to the next
 * endpoint, and returns SOURCE_AGAIN. */
enum source_status source_unreachable(struct source *source, struct fetch *fetch);
/* Stores an error for a response that does not look like this store's, perhaps because the address
 * belongs to another server. `expected` is a hint for the user. Returns SOURCE_REFUSED. */
enum source_status source_strange(struct source *source, const struct fetch *fetch,
                                  const char *expected);
/* Prints the problem `what` with a command-line option, and returns CLI_USAGE. Returns CLI_FAILED
 * if `what` is "out of memory". */
int source_open_fail(const char *option, const char *what);

#endif
