/* Reads the initial state of a watch: the existing keys of its range, as pages of put events.
 *
 * Each page shows one revision, but later pages may show later revisions. The watch then starts at
 * the first page's revision, and skips the changes that the pages already contained. So the client
 * gets each version of a key once, and never an older version after a newer one.
 */
#ifndef TIERKV_API_NATIVE_WATCH_WATCH_STATE_H
#define TIERKV_API_NATIVE_WATCH_WATCH_STATE_H

#include "core/kv/request.h"
#include "core/watch/hub.h"
#include "front/loop/loop.h"

struct watch_state;

/* The callback for each page. If the read has failed, `status` is a TIERS_ code and `page` is NULL.
 */
typedef void (*watch_state_done)(void *owner, int status, struct watch_page *page);

/* Converts the watched keys to a request for kv_range(). The result points to the bounds in `keys`.
 */
struct kv_range watch_state_range(const struct range_keys *keys);

/* Creates a reader for the initial state, which is freed with the request's memory pool. The keys
 * are copied. */
struct watch_state *watch_state_new(h2o_req_t *req, struct loop *loop,
                                    const struct range_keys *keys, bool values,
                                    watch_state_done done, void *owner);
/* Reads the next page, with at most `keys_max` keys and about `bytes_max` bytes. `done` may run
 * before this returns. */
void watch_state_next(struct watch_state *state, size_t keys_max, size_t bytes_max);
/* Whether there are further pages. */
bool watch_state_has_more(const struct watch_state *state);
const struct range_keys *watch_state_keys(const struct watch_state *state);
/* Returns the revision of the latest page. No page contained a change after this revision. */
uint64_t watch_state_end(const struct watch_state *state);
/* Whether the pages already contained the event's version of its key, or a later version. */
bool watch_state_had(const struct watch_state *state, const struct watch_event *event);

#endif
