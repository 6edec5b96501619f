/* Protects libh2o's timers from changes of the wall clock.
 *
 * libh2o's event loop uses the wall clock for its timers. If someone set the clock forward, all
 * timers would expire, and all connections would be closed. If someone set it back, no timer would
 * expire for that long. So libh2o gets the monotonic clock instead, except for the Date header. The
 * module works by overriding functions, and needs no calls.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_CLOCK_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_CLOCK_H

/* Whether libh2o calls this module's overrides instead of the original functions. guard_is_linked()
 * includes this check. */
bool guard_clock_is_linked(void);

#endif
