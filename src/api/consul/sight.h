/* The parts of a range of names that an identity may read. Pure; any thread. */
#ifndef TIERKV_API_CONSUL_SIGHT_H
#define TIERKV_API_CONSUL_SIGHT_H

#include "grants/authorize.h"
#include "tiers/tiers.h"
#include "watch/ranges.h"

/* Both pointers are borrowed. */
struct sight {
    const struct grants *grants;
    const struct client_identity *identity;
    struct scope all; /* A SCOPE_RANGE */
};

/* Neither bound is longer than a key. to_len 0: there is no end. */
struct sight_part {
    size_t from_len, to_len;
    unsigned char from[TIERS_KEY_BYTES_MAX + 1], to[TIERS_KEY_BYTES_MAX + 1];
};

static inline struct scope sight_scope(const struct range_keys *keys)
{
    return scope_keys(keys->from, keys->from_len, keys->to, keys->to_len);
}

/* The first part from that name on, which may lie in *ret_part. False: there is none. */
bool sight_part_from(const struct sight *sight, const void *from, size_t from_len,
                     struct sight_part *ret_part);
bool sight_part_first(const struct sight *sight, struct sight_part *ret_part);
bool sight_part_next(const struct sight *sight, struct sight_part *part);
/* Changes when the parts change. */
uint64_t sight_fingerprint(const struct sight *sight);

#endif
