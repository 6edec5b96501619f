/* All changes of a range of keys after a revision, as the history answers. */
#ifndef TIERKV_CLUSTER_HISTORY_CHANGES_H
#define TIERKV_CLUSTER_HISTORY_CHANGES_H

#include "cluster/history/revisions.h"

struct history_change {
    const void *key, *value; /* In one piece of memory, which begins with the key */
    size_t key_len, value_len;
    bool deleted; /* Then the value is empty */
    /* The key was there before this revision, or that is not known. A command may have changed it twice, and only
     * the last change is told */
    bool existed;
    bool is_secret; /* For whoever has asked: it has dropped the value */
    uint64_t revision;
    size_t number;             /* Of the operation that made it, in its command */
    uint64_t created, version; /* 0: not known */
    uint64_t flags, expires_ms;
    struct tiers_claims claims;
    /* The version before. With `with_previous`, NULL means that the key is new. Otherwise it may be there or not, and if
     * its `value` is NULL, only the rest and value_len are known */
    struct history_change *previous;
};

/* Question and answer. An answer may be a part. It never divides the changes of one revision. */
struct history_changes {
    unsigned char from[TIERS_LONG_KEY_BYTES_MAX], to[TIERS_LONG_KEY_BYTES_MAX + 1];
    size_t from_len, to_len; /* Keys before `to`. 0: there is no end */
    uint64_t after;
    size_t bytes_max; /* It ends with the revision that reaches this size */
    /* The versions before count, too. The answer ends before a revision that lacks one. If that is the first,
     * `oldest` is the revision after it */
    bool with_previous;
    /* Erased versions are told, without their values. Otherwise the answer ends before them. If they come first,
     * `oldest` lies after the last erasure */
    bool with_erased;
    bool is_for_watcher; /* Its position may be a revision of another store: see state_import */
    /* It serves a read of the present: memory may answer, however far the history reaches (replica/recent.h) */
    bool is_of_present;
    bool spares_disk;      /* Only memory may answer. If it cannot, `upto` is `after` */
    size_t held_bytes_max; /* Of the whole answer. 0: no limit */
    /* Asks only which keys were deleted, for a stretch whose changes are gone (ends.h). The answer ignores bytes_max, and
     * is in the order of the keys. Each has one change: its first delete after `after`, or revision 0 if that is not known */
    bool deletes_only;
    /* Not 0: the answer may be by key (page.h), with so many keys at most. Needs `with_erased` */
    size_t keys_max;
    /* What such an answer should tell of the version before each change */
    enum history_detail { HISTORY_EXISTENCE, HISTORY_METADATA, HISTORY_VALUES } detail;
    /* Not NULL: asks this instead, with bytes_max. From malloc; freed with the answer */
    struct history_revisions *back;

    /* The answer up to `upto` would exceed held_bytes_max, and is empty. It has at least this size. Else 0 */
    size_t lacked_bytes;
    uint64_t upto;   /* These are all changes up to this revision. If it is `after`: see `oldest` */
    uint64_t oldest; /* The history has all changes from this revision on; 0: it was not asked */
    /* The answer is in the order of the keys. Each has one change: its first after `after`, with only `revision`,
     * `deleted`, `existed` and perhaps `previous` */
    bool is_by_key;
    bool is_cut; /* Such an answer tells nothing of the keys behind its last one */
    struct history_change *changes; /* Otherwise in the order in which they were made */
    size_t n;
};

/* Frees the answer. */
void history_changes_free(struct history_changes *changes);

#endif
