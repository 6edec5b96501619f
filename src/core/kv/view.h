/* The parts of a range that an identity may read. Keys outside them are never looked at, so that nothing
 * in an answer depends on them. Pure; any thread. */
#ifndef TIERKV_CORE_KV_VIEW_H
#define TIERKV_CORE_KV_VIEW_H

#include "core/kv/span.h"

/* In order, and apart from each other. */
struct kv_view {
    const struct kv_span *parts;
    size_t n;
};

/* Copies the bounds into the arena. False: it has no room. */
bool view_make(struct arena *arena, const struct grants *grants,
               const struct client_identity *identity, const struct kv_span *span,
               struct kv_view *ret_view);
/* The same for the parts on which it has one of these rights. */
bool view_make_for(struct arena *arena, const struct grants *grants,
                   const struct client_identity *identity, unsigned rights,
                   const struct kv_span *span, struct kv_view *ret_view);
/* The number of the first part that ends behind the key. view->n: there is none. */
size_t view_find(const struct kv_view *view, struct kv_bytes key);
bool view_contains(const struct kv_view *view, struct kv_bytes key);
/* Changes when the readable parts of that SCOPE_RANGE change. It may be of services, too. */
uint64_t view_fingerprint(const struct grants *grants, const struct client_identity *identity,
                          struct scope all);

#endif
