/* See sight.h. */
#include "api/consul/sight.h"

#include <string.h>
#include <xxhash.h>

/* A grant's bound may be longer than any key. The next key then takes its place; 0: there is none. */
static size_t bound_copy(const void *bound, size_t n, unsigned char *ret_bound)
{
    if (n > TIERS_KEY_BYTES_MAX) {
        return range_prefix_end(bound, TIERS_KEY_BYTES_MAX, ret_bound);
    }
    if (n > 0) {
        memmove(ret_bound, bound, n);
    }
    return n;
}

bool sight_part_from(const struct sight *sight, const void *from, size_t from_len,
                     struct sight_part *ret_part)
{
    for (;;) {
        struct scope scope = sight->all;
        if (grants_compare(from, from_len, scope.from, scope.from_len) > 0) {
            scope.from = from;
            scope.from_len = from_len;
        }
        if (!authorize_part(sight->grants, sight->identity, RIGHT_READ, &scope)) {
            return false;
        }
        ret_part->from_len = bound_copy(scope.from, scope.from_len, ret_part->from);
        ret_part->to_len = bound_copy(scope.to, scope.to_len, ret_part->to);
        if (ret_part->from_len == 0 && scope.from_len > 0) {
            return false;
        }
        if (ret_part->to_len == 0 || grants_compare(ret_part->from, ret_part->from_len,
                                                    ret_part->to, ret_part->to_len) < 0) {
            return true;
        }
        from = ret_part->to; /* No key is short enough to lie in it */
        from_len = ret_part->to_len;
    }
}

bool sight_part_first(const struct sight *sight, struct sight_part *ret_part)
{
    return sight_part_from(sight, sight->all.from, sight->all.from_len, ret_part);
}

bool sight_part_next(const struct sight *sight, struct sight_part *part)
{
    return part->to_len > 0 && sight_part_from(sight, part->to, part->to_len, part);
}

uint64_t sight_fingerprint(const struct sight *sight)
{
    uint64_t hash = 0;
    struct sight_part part;
    for (bool found = sight_part_first(sight, &part); found;
         found = sight_part_next(sight, &part)) {
        hash = XXH3_64bits_withSeed(part.from, part.from_len, hash);
        hash = XXH3_64bits_withSeed(part.to, part.to_len, hash);
    }
    return hash;
}
