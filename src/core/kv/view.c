/* Computes and searches a view: the parts of a key range on which a client has a right. */
#include "core/kv/view.h"

#include "state/grants/grant_walk.h"
#include "tiers/tiers.h"

#include <xxhash.h>

/* Moves the first permitted part of *rest into *ret_part. Returns false if there is none. */
static bool part_take(struct grant_walk *walk, struct grants_scope *rest,
                      struct grants_scope *ret_part)
{
    *ret_part = *rest;
    if (rest->shape != GRANTS_SCOPE_RANGE || !grant_walk_part(walk, ret_part)) {
        return false;
    }
    rest->from = ret_part->to;
    rest->from_len = ret_part->to_len;
    if (ret_part->to_len == 0 ||
        key_compare(ret_part->to, ret_part->to_len, rest->to, rest->to_len) == 0) {
        rest->shape =
            GRANTS_SCOPE_CLUSTER; /* Any shape but GRANTS_SCOPE_RANGE marks *rest as exhausted */
    }
    return true;
}

/* Copies a bound into the arena. A permission's bound may be longer than any key, and is then
 * replaced by the next possible key. Returns false if out of memory. */
static bool bound_keep(struct arena *arena, const void *bound, size_t n, struct kv_bytes *ret_bound)
{
    if (n > TIERS_LONG_KEY_BYTES_MAX) {
        return span_behind(arena, (struct kv_bytes){bound, TIERS_LONG_KEY_BYTES_MAX}, ret_bound);
    }
    *ret_bound = (struct kv_bytes){arena_copy(arena, bound, n), n};
    return ret_bound->at != NULL;
}

bool view_make(struct arena *arena, const struct grants *grants,
               const struct grants_identity *identity, const struct kv_span *span,
               struct kv_view *ret_view)
{
    return view_make_for(arena, grants, identity, GRANTS_RIGHT_READ, span, ret_view);
}

bool view_make_for(struct arena *arena, const struct grants *grants,
                   const struct grants_identity *identity, unsigned rights,
                   const struct kv_span *span, struct kv_view *ret_view)
{
    struct grants_scope rest =
                            grants_scope_keys(span->from.at, span->from.n, span->to.at, span->to.n),
                        scope;
    struct grants_held_rights held;
    struct grant_walk walk = {.held = &held, .rights = rights};
    struct kv_span *parts = NULL;
    size_t n = 0, capacity = 0;

    const bool may_have_parts = !span->empty && grants_identity_rights(grants, identity, &held);
    while (may_have_parts && part_take(&walk, &rest, &scope)) {
        struct kv_span part = {0};
        if (!bound_keep(arena, scope.from, scope.from_len, &part.from) ||
            !bound_keep(arena, scope.to, scope.to_len, &part.to) ||
            !arena_reserve(arena, &parts, n, &capacity, sizeof(part))) {
            return false;
        }
        if ((part.from.n > 0 || scope.from_len == 0) &&
            (part.to.n == 0 || kv_bytes_compare(part.from, part.to) < 0)) {
            parts[n++] = part;
        }
    }
    *ret_view = (struct kv_view){parts, n};
    return true;
}

size_t view_find(const struct kv_view *view, struct kv_bytes key)
{
    size_t from = 0, to = view->n;

    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        const struct kv_bytes end = view->parts[middle].to;
        if (end.n > 0 && kv_bytes_compare(end, key) <= 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

bool view_contains(const struct kv_view *view, struct kv_bytes key)
{
    const size_t at = view_find(view, key);

    return at < view->n && span_contains(&view->parts[at], key);
}

uint64_t view_fingerprint(const struct grants *grants, const struct grants_identity *identity,
                          struct grants_scope all)
{
    struct grants_held_rights held;
    struct grant_walk walk = {.held = &held, .rights = GRANTS_RIGHT_READ};
    uint64_t hash = 0;

    if (!grants_identity_rights(grants, identity, &held)) {
        return hash;
    }
    for (struct grants_scope part; part_take(&walk, &all, &part);) {
        hash = XXH3_64bits_withSeed(part.from, part.from_len, hash + 1);
        hash = XXH3_64bits_withSeed(part.to, part.to_len, hash);
    }
    return hash;
}
