/* Keeps earlier values of secret keys from subscribers without RIGHT_ADMIN. Runs on the loop's thread.
 *
 * A subscriber gets every value that is the present one at some time after it has begun. So only a replay is
 * concerned: the changes up to subscriber.began. It leaves out each put of a secret key that was replaced or deleted
 * by then. The change that replaced it follows, so the subscriber ends with the right state.
 *
 * Failure: the revisions count as compacted if the subscriber wants the versions before them, and one of those is
 * secret. They also do if the replay has several pages, and only a disk could tell whether a put was replaced. Clients
 * then list the keys again. */
#ifndef TIERKV_FRONT_LOOP_SECRET_REPLAY_H
#define TIERKV_FRONT_LOOP_SECRET_REPLAY_H

#include "front/loop/subscriber.h"

/* Returns 0, HUB_COMPACTED or REPLICA_NO_MEMORY. After 0, *ret_events is NULL if the subscriber may have the whole
 * page. Otherwise it has the *ret_n events that are left, which may be none. It is from malloc, and borrows from the
 * page. */
int secret_replay_filter(const struct subscriber *subscriber, const struct watch_page *page,
                         const struct watch_event *previous, struct watch_event **ret_events,
                         size_t *ret_n);

#endif
