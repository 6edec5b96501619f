/* Hides the earlier values of secret keys from watches without GRANTS_RIGHT_ADMIN. Runs on the
 * loop's thread.
 *
 * A subscriber may see every value that is current at some time after it has subscribed. So only
 * the "replay" is filtered: the changes up to the revision subscriber.began. The filter drops each
 * put of a secret key that was replaced or deleted by then. The replacing change follows, so the
 * subscriber still ends with the right state.
 *
 * In two cases the watch fails as compacted, and its client lists the keys again:
 *
 * - The subscriber wants previous versions, and one of them is secret.
 * - The replay has several pages, and only a disk read could tell whether a put was replaced.
 */
#ifndef TIERKV_FRONT_WATCH_SECRET_REPLAY_H
#define TIERKV_FRONT_WATCH_SECRET_REPLAY_H

#include "front/watch/subscriber.h"

/* Filters one page for a subscriber. Returns 0, HUB_COMPACTED or REPLICA_NO_MEMORY. On success,
 * *ret_events is NULL if the subscriber may see the whole page. Otherwise it is an array from
 * malloc with the *ret_n remaining events, possibly none. The events point into the page. */
int secret_replay_filter(const struct subscriber *subscriber, const struct watch_page *page,
                         const struct watch_event *previous, struct watch_event **ret_events,
                         size_t *ret_n);

#endif
