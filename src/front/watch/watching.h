/* The functions by which an event loop drives all its watches, whatever their protocol.
 * subscriber.h and waiting_client.h are the interfaces for a single watch. Runs on the loop's
 * thread. */
#ifndef TIERKV_FRONT_WATCH_WATCHING_H
#define TIERKV_FRONT_WATCH_WATCHING_H

#include "front/loop/waiting_client.h"
#include "front/watch/subscriber.h"

/* Creates the loop's watch state. Returns 0, or -1 if out of memory or descriptors. */
int watching_open(struct loop *loop);
/* Delivers new changes, and checks the waiting clients. Call this in each loop iteration. */
void watching_turn(struct loop *loop);
/* Returns whether watching_turn() has pending work, so that the loop must not sleep. */
bool watching_is_due(const struct loop *loop);
/* Returns whether this node had already applied a later revision than `revision` one to two seconds
 * ago. */
bool watching_is_outdated(const struct loop *loop, uint64_t revision);
/* Ends all waiting clients at shutdown. Clients that start to wait later are ended at once. */
void watching_stop(struct loop *loop);
/* Unsubscribes from changes, and closes the sockets. Call this before the event loop is destroyed.
 */
void watching_close(struct loop *loop);
/* Frees the watch state. The replica must have returned all operations. */
void watching_free(struct loop *loop);

#endif
