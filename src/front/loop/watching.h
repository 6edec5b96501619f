/* What a loop does for all clients that wait for changes of keys, whatever their protocol: see subscriber.h and
 * waiting_client.h. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_WATCHING_H
#define TIERKV_FRONT_LOOP_WATCHING_H

#include "front/loop/subscriber.h"
#include "front/loop/waiting_client.h"

/* 0, or -1: no memory or descriptors. */
int watching_open(struct loop *loop);
/* In each round. */
void watching_turn(struct loop *loop);
/* Whether the next turn should not wait. */
bool watching_is_due(const struct loop *loop);
/* Whether this node had a later revision one to two seconds ago. */
bool watching_is_outdated(const struct loop *loop, uint64_t revision);
/* Ends all waiting requests, and later ones at once. */
void watching_stop(struct loop *loop);
/* Before the loop ends. */
void watching_close(struct loop *loop);
/* When all operations have returned. */
void watching_free(struct loop *loop);

#endif
