/* Lists the current and earlier versions of one key. kv_versions() starts a call like the functions
 * of kv.h. */
#ifndef TIERKV_CORE_KV_VERSIONS_H
#define TIERKV_CORE_KV_VERSIONS_H

#include "core/kv/call.h"

/* A call that lists one author's changes looks at this many versions or revisions at most. Its page
 * may therefore be short or empty, although more follow. */
#define KV_AUTHOR_SEARCH_MAX 1000

struct kv_versions {
    /* Input. */
    struct kv_bytes key;
    uint64_t before;        /* List only versions before this revision; 0 for all */
    size_t limit;           /* Most versions to list; at least 1 */
    struct kv_bytes author; /* If not empty, list only this author's: history_authorship_is() */
    bool values;

    /* Output. The caller must free `found` with history_versions_free(), even if the call fails. */
    struct history_versions found;
    uint64_t next;     /* The `before` of the next page; 0: this is the last */
    bool is_known;     /* Some version was found, perhaps only of another author */
    bool lacks_delete; /* The key no longer exists, but its delete is missing from `found` */
    /* The versions before this revision are secret, and their values are omitted. 0 if no version
     * is secret. */
    uint64_t secret_before;

    unsigned repeats; /* Private to versions.c: counts repeated queries of the history */
};

/* Lists the versions at the read level in call->freshness. Needs GRANTS_RIGHT_READ. Borrows
 * `versions` as call->context. */
void kv_versions(struct kv_call *call, struct kv_versions *versions);

#endif
