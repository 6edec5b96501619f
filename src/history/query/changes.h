/* The queries to the history about the changes of a key range after a revision, and their answers. */
#ifndef TIERKV_HISTORY_QUERY_CHANGES_H
#define TIERKV_HISTORY_QUERY_CHANGES_H

#include "history/query/instant.h"
#include "history/query/revisions.h"

/* When and by whom a change was made. */
struct history_writer {
    uint64_t revision, time_ms;
    struct history_authorship authorship;
};

struct history_change {
    const void *key, *value; /* Both lie in one allocation, which begins with the key */
    size_t key_len, value_len;
    bool deleted; /* The change is a delete, and the value is empty */
    /* The key existed before this revision, or that is not known. If a command has changed the key
     * twice, only the last change is reported. */
    bool existed;
    /* The caller sets this flag if it has removed the value because the key is secret. */
    bool is_secret;
    uint64_t revision;
    size_t number;             /* The index of the change's operation in its command */
    uint64_t created, version; /* The key's create revision and version; 0: not known */
    uint64_t flags, expires_ms;
    struct tiers_claims claims;
    /* The version that this change has replaced. If the query has set `with_previous`, NULL means
     * that the key is new; otherwise NULL tells nothing. If previous->value is NULL, only the
     * metadata and value_len of that version are known. */
    struct history_change *previous;

    /* The fields below are set only for a query with a choice. */
    struct history_change *latest; /* The key's last change */
    uint64_t *digests;             /* Private to choice.c */
    /* If the key has no value of the chosen changes: who made its last change. Otherwise NULL. */
    struct history_writer *overwriter;
    bool follows_other; /* The key has an earlier change after the query's `after` */
    bool has_compared;  /* The answer depends on whether two values are equal */
    bool is_written;    /* The revision choice.written has changed the key */
    bool is_unknown;    /* Some of the key's changes are gone, and only `latest` is set */
};

/* A key's value is compared with those of this many chosen changes, the newest ones. */
#define HISTORY_CHOICE_VALUES_MAX 8

/* Chooses the changes that an undo takes back. */
struct history_choice {
    /* The journal lacks the oldest changes, so the kept versions of each key are used. The caller
     * puts the present rows that are newer than `after` into the query's `changes`, in key order. */
    bool from_versions;
    uint64_t until;                        /* The last chosen revision */
    char author[HISTORY_AUTHOR_BYTES_MAX]; /* See history_authorship_is() */
    size_t author_len;                     /* 0: anybody */
    uint64_t written;                      /* A revision whose keys get `is_written`, or 0 */
};

enum history_changes_kind {
    HISTORY_ALL_CHANGES, /* Each change, in the order in which they were made */
    /* Which keys were deleted, for revisions whose full changes are no longer kept
     * (delete_summary.h). The answer ignores bytes_max, and is in key order. Each key has one
     * change: its first delete after `after`, or revision 0 if that is not known. */
    HISTORY_DELETES,
    /* Like HISTORY_ALL_CHANGES, but allows an answer in key order (page.h). Requires `with_erased`.
     */
    HISTORY_PAGE,
    /* A page in which each key's change is the first to take back (choice.h), and `previous` is the
     * version that this change has replaced. A key without a chosen change may come with the
     * revision 0. Only this node's history answers such a query. */
    HISTORY_CHOICE,
    HISTORY_REVISIONS, /* A list of revisions (revisions.h), within bytes_max */
    HISTORY_INSTANT,   /* The revision at a time (instant.h) */
};

/* The query and its answer. An answer may be partial, but never divides the changes of one
 * revision. */
struct history_changes {
    enum history_changes_kind kind;
    union {
        struct {                          /* HISTORY_PAGE and HISTORY_CHOICE */
            size_t keys_max;              /* The most keys of an answer in key order; at least 1 */
            struct history_choice choice; /* Only for HISTORY_CHOICE */
        };
        struct history_revisions *back; /* HISTORY_REVISIONS; from malloc, freed with the answer */
        struct history_instant instant; /* HISTORY_INSTANT */
    };
    unsigned char from[TIERS_LONG_KEY_BYTES_MAX], to[TIERS_LONG_KEY_BYTES_MAX + 1];
    size_t from_len, to_len; /* The range is [from, to). to_len 0: it has no end */
    /* If not NULL, the answer may omit the keys outside these ranges. They are sorted and disjoint,
     * and lie with their bounds in one allocation, which is freed with the operation. */
    struct history_span *parts;
    size_t n_parts;
    uint64_t after;
    /* Soft size limit: once the answer has this many bytes, no further revision is added. */
    size_t bytes_max;
    /* Asks also for the version that each change has replaced. The answer ends before a revision
     * for which such a version is missing. If the answer is empty then, `oldest` is set to that
     * revision + 1. */
    bool with_previous;
    /* Asks also for versions whose values a user has erased from the history; they come without
     * values. Otherwise the answer ends before the first such version. If the answer is then empty,
     * `oldest` is set past the revision of the last erasure. */
    bool with_erased;
    /* The query is for a watcher. Its `after` may be a revision of another key-value store, from
     * which the data was imported (state_import). */
    bool is_for_watcher;
    /* The query serves a read of the present state. So the cache of recent changes
     * (cluster/replica/history/recent_changes.h) may answer even for revisions that the history does not keep. */
    bool is_of_present;
    bool spares_disk; /* Answer from memory only. If that is impossible, `upto` is set to `after` */
    size_t held_bytes_max; /* Memory limit for the whole answer; 0: none */
    /* What an answer in key order should include of each previous version. */
    enum history_detail { HISTORY_EXISTENCE, HISTORY_METADATA, HISTORY_VALUES } detail;

    /* If not 0, the answer is empty because it would exceed held_bytes_max. It needs at least this
     * many bytes. */
    size_t lacked_bytes;
    /* The answer is complete up to this revision. If that equals `after`, the history may no longer
     * have the wanted changes: check `oldest`. */
    uint64_t upto;
    /* The history has all changes from this revision on. 0 if the query was answered without
     * consulting the history. */
    uint64_t oldest;
    /* The answer is in key order. Each key has one change: its first after `after`, with only
     * `revision`, `deleted`, `existed` and perhaps `previous`. */
    bool is_by_key;
    bool is_cut; /* An answer in key order is truncated: more keys may follow its last one */
    struct history_change *changes; /* In the order in which they were made, unless `is_by_key` */
    size_t n;
};

/* Whether the query has `keys_max`. */
static inline bool history_changes_are_paged(const struct history_changes *changes)
{
    return changes->kind == HISTORY_PAGE || changes->kind == HISTORY_CHOICE;
}

/* Frees the answer. */
void history_changes_free(struct history_changes *changes);

#endif
