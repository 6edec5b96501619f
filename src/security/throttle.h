/* Limits how often something may happen for one key, such as an address. Each key has a token bucket that
 * refills with time.
 *
 * Memory is fixed. A new key takes the place of one that has used few of its tokens. Keys are hashed
 * with a secret, so that nobody can aim at another's place. No lock and no clock: the caller has both. */
#ifndef TIERKV_SECURITY_THROTTLE_H
#define TIERKV_SECURITY_THROTTLE_H

#include <stddef.h>
#include <stdint.h>

struct throttle;

/* A key may have `burst` events at once, then one in each interval. NULL: out of memory. */
struct throttle *throttle_new(uint32_t burst, uint64_t interval_us);
void throttle_free(struct throttle *throttle);

/* How long the key has to wait before its next event; 0: not at all. */
uint64_t throttle_wait_us(const struct throttle *throttle, const void *key, size_t key_len,
                          uint64_t now_us);
/* Counts an event. */
void throttle_count(struct throttle *throttle, const void *key, size_t key_len, uint64_t now_us);

#endif
