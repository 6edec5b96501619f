/* The history's answer to a query for the earlier versions of a key. */
#ifndef TIERKV_HISTORY_QUERY_VERSIONS_H
#define TIERKV_HISTORY_QUERY_VERSIONS_H

#include "runtime/source.h"
#include "tiers/tiers.h"

/* The length of the longest name that history_authorship_is() can match. */
#define HISTORY_AUTHOR_BYTES_MAX 128

/* Who has made a change, and why. Each text may be empty. */
struct history_authorship {
    char author[64], note[200];          /* Given by the client, and not verified */
    char user[HISTORY_AUTHOR_BYTES_MAX]; /* Authenticated by the node that took the write */
    size_t author_len, note_len, user_len;
    struct source source;
};

/* Whether the signed-in user, or the author that the client gave, has exactly this name. */
bool history_authorship_is(const struct history_authorship *authorship, const void *name,
                           size_t name_len);

struct history_version {
    uint64_t revision;
    uint64_t time_ms;          /* Unix time by the cluster's clock */
    bool deleted;              /* The version is a delete, without a value or metadata */
    uint64_t created, version; /* The key's create revision and version; 0: not known */
    uint64_t flags, expires_ms;
    struct tiers_claims claims;
    struct history_authorship authorship;
    size_t value_len;
    void *value; /* From malloc. NULL: no values were asked for */
};

struct history_versions {
    struct history_version *versions; /* The newest first */
    size_t n;
    /* The storage engine may have a version that is newer than the first one here. Set only if the
     * query allows gaps. */
    bool may_lack_newest;
    bool more;          /* There are older versions, which did not fit */
    uint64_t oldest;    /* The history has all changes from this revision on */
    uint64_t oldest_ms; /* The time of `oldest`; 0: not known */
    /* Set only if the query allows gaps in the result: the revision, time and authorship of a
     * version newer than those listed here. The storage engine may have that version's value. Its
     * `revision` is 0 if there is no such version. */
    struct history_version later;
    /* Only with history_query.asks_engine: the revision of the key's present version. 0: absent, or
     * not known */
    uint64_t present;
};

void history_versions_free(struct history_versions *versions);

#endif
