/* Charges the memory of open requests and unsent responses to the budget (runtime/budget.h), and
 * closes connections that are too slow or hold too much.
 *
 * libh2o does not report when it frees memory, and waits forever for an HTTP/2 peer that does not
 * read. So each loop measures its connections many times a second. A large response is charged
 * before it is built, and the next measurement replaces that charge by the memory still held. The
 * loop closes:
 *
 * - a connection that has data to transfer, but transferred almost none during the idle timeout;
 * - slow clients, once requests have waited for memory for a second;
 * - connections whose sockets are stuck, if all sockets hold more than the node has for them;
 * - the connections that hold the most, if open requests alone exceed the budget, or if all other
 *   memory exceeds it by a quarter.
 *
 * An HTTP/2 connection that also has other requests loses only the streams that wait for the client
 * (guard_cut()).
 *
 * Everything runs on the loop's thread.
 */
#ifndef TIERKV_FRONT_SERVER_CONNECTION_MONITOR_H
#define TIERKV_FRONT_SERVER_CONNECTION_MONITOR_H

#include "front/loop/loop.h"

/* Measures the connections and closes offenders, if a check is due. Call this in each loop
 * iteration. */
void connection_monitor_check(struct loop *loop);
/* Measures the memory that the loop's connections hold, and updates the budget. */
void connection_monitor_look(struct loop *loop, uint64_t now);

#endif
