/* Durations as Go writes them: 1h30m, 9.983219623565674s, 100us. No I/O; any thread. */
#ifndef TIERKV_API_CONSUL_DURATION_H
#define TIERKV_API_CONSUL_DURATION_H

#include <stdbool.h>
#include <stdint.h>

/* False: it is none. */
bool consul_duration_read(const char *text, uint64_t *ret_ms);
/* Rounds up, since 0 often means "for ever". A negative time becomes 0. False: Go has no such duration. */
bool consul_duration_of_ns(double ns, uint64_t *ret_ms);

#endif
