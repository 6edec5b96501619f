/* Protects libh2o's timers from changes of the wall clock.
 *
 * libh2o's event loop uses the wall clock for its timers. If someone sets the clock forward, all
 * timers would be due, and all connections closed. If someone sets it back, no timer would be due
 * for that long. So libh2o gets the monotonic clock instead, except for the date that it writes
 * into answers. As with guard.h, nobody has to call this.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_CLOCK_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_CLOCK_H

#include <stdbool.h>

/* See guard_is_linked(). */
bool guard_clock_is_linked(void);

#endif
