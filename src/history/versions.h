/* Earlier versions of a key, as the history answers. */
#ifndef TIERKV_HISTORY_VERSIONS_H
#define TIERKV_HISTORY_VERSIONS_H

#include "base/source.h"
#include "tiers/tiers.h"

#define HISTORY_USER_BYTES_MAX 128

struct history_version {
    uint64_t revision;
    uint64_t time_ms;          /* By the wall clock of the node that took the write */
    bool deleted;              /* Then the rest is 0 */
    uint64_t created, version; /* 0: not known */
    uint64_t flags, expires_ms;
    struct tiers_claims claims;
    unsigned char author[64]; /* Who asked for the change; author_len 0: nobody said so */
    size_t author_len;
    /* The client, as the node that took the write has found it. user_len 0: it had no identity */
    char user[HISTORY_USER_BYTES_MAX];
    size_t user_len;
    struct source source;
    size_t value_len;
    void *value; /* From malloc */
};

struct history_versions {
    struct history_version *versions; /* The newest first */
    size_t n;
    bool may_lack_newest; /* Only with gaps: the engine may have a later version */
    bool more;            /* There are older ones, which did not fit */
    uint64_t oldest;      /* The history has all changes from this revision on */
};

void history_versions_free(struct history_versions *versions);

#endif
