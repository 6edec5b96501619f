/* Reads what there is, before a watch goes on from there: the keys of a range, as pages of puts.
 *
 * Each page is as of one revision, and later pages may be as of later ones. The client then watches
 * from the first page's revision on, without the changes that its pages had already. So it gets each
 * version of a key once, and never an older one after a newer one. */
#ifndef TIERKV_API_NATIVE_WATCH_STATE_H
#define TIERKV_API_NATIVE_WATCH_STATE_H

#include "core/kv/request.h"
#include "core/watch/hub.h"
#include "front/loop/loop.h"

struct watch_state;

/* Gets a page, or a TIERS_ code and NULL. */
typedef void (*watch_state_done)(void *owner, int status, struct watch_page *page);

/* These keys, for kv_range(). It points to their bounds. */
struct kv_range watch_state_range(const struct range_keys *keys);

/* Lives in the request's pool. The keys are copied. */
struct watch_state *watch_state_new(h2o_req_t *req, struct loop *loop,
                                    const struct range_keys *keys, bool values,
                                    watch_state_done done, void *owner);
/* Reads the next page, of about that size. `done` may run at once. */
void watch_state_next(struct watch_state *state, size_t keys_max, size_t bytes_max);
/* Whether there are further pages. */
bool watch_state_has_more(const struct watch_state *state);
const struct range_keys *watch_state_keys(const struct watch_state *state);
/* The revision of the latest page. From there on no change was in a page. */
uint64_t watch_state_end(const struct watch_state *state);
/* Whether a page had this version of the key, or a later one. */
bool watch_state_had(const struct watch_state *state, const struct watch_event *event);

#endif
