/* Limits how often something may happen for one key, such as an address. Each key has a token
 * bucket that refills with time.
 *
 * The table has a fixed size. A new key replaces one that has used few of its tokens. Keys are
 * hashed with a secret, so that an attacker cannot aim at another key's slot. The caller provides
 * the locking and the time.
 */
#ifndef TIERKV_SECURITY_THROTTLE_H
#define TIERKV_SECURITY_THROTTLE_H

#include <stddef.h>
#include <stdint.h>

struct throttle;

/* Creates a limiter that allows each key `burst` events at once, and then one in each interval.
 * Returns NULL on failure. */
struct throttle *throttle_new(uint32_t burst, uint64_t interval_us);
void throttle_free(struct throttle *throttle);

/* Returns how long the key must wait before its next event, or 0. */
uint64_t throttle_wait_us(const struct throttle *throttle, const void *key, size_t key_len,
                          uint64_t now_us);
/* Takes one token from the key's bucket. */
void throttle_count(struct throttle *throttle, const void *key, size_t key_len, uint64_t now_us);

#endif
