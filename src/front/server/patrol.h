/* Counts what connections hold in the memory budget (runtime/budget.h): open requests, and answers that leave.
 *
 * libh2o does not tell when it frees memory, and waits forever for an HTTP/2 peer that does not accept its answers.
 * So each loop measures its connections many times a second. A large answer is counted before it is made, and the
 * next check replaces that by what is left of it. The loop closes:
 *
 * - a connection that has data to move, but moved almost none during the idle timeout;
 * - slow clients, once requests have waited for memory for a second;
 * - the connections that hold the most, if open requests alone exceed the budget, or all else does by a quarter.
 *
 * An HTTP/2 connection with other requests loses only the streams that wait for the client (guard_cut()).
 *
 * Everything runs on the loop's thread.
 */
#ifndef TIERKV_FRONT_SERVER_PATROL_H
#define TIERKV_FRONT_SERVER_PATROL_H

#include "front/loop/loop.h"

/* Called in each round of the loop. */
void patrol_check(struct loop *loop);
/* Measures what all connections hold now. */
void patrol_look(struct loop *loop, uint64_t now);

#endif
