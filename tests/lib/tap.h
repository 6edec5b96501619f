/* Passes connections on to a port of 127.0.0.1, and counts how often a text goes by in either direction.
 * A thread of its own does that. */
#ifndef TIERKV_TESTS_TAP_H
#define TIERKV_TESTS_TAP_H

#include <stddef.h>
#include <stdint.h>

struct tap;

/* `target` is 127.0.0.1:PORT. `text` must outlive the tap, and its first character must not come again
 * in it. */
struct tap *tap_open(const char *target, const char *text);
/* Where to connect in place of the target. Borrowed. */
const char *tap_address(const struct tap *tap);
/* How often the text has gone by since the last call. */
uint64_t tap_take_count(struct tap *tap);
/* Lets only this many more bytes go by. The others wait until a later call. SIZE_MAX: all, as at the start. */
void tap_allow(struct tap *tap, size_t bytes);
/* From now on bytes go by at this rate, those of all connections and both directions together. */
void tap_narrow(struct tap *tap, size_t bytes_per_second);
/* Flips a bit in the text's last character, the next time that it goes by. */
void tap_damage(struct tap *tap);
void tap_close(struct tap *tap);

#endif
