/* Which rows of the system space a salvage may give up: see tiers/salvage.h. Pure.
 *
 *   row                                   what happens without it
 *   a user, a role                        its rights are gone
 *   a rule                                it is gone
 *   an item of the catalog, a lease,      see state/machine/reconcile.h
 *   the end or lease of a key
 *   an erasure                            if it has not finished, it erases the earlier versions of all keys
 *   a lock delay                          the lock is free
 *   results of requests                   a repeated request runs again
 *   all others                            there is no right state
 */
#ifndef TIERKV_STATE_DAMAGE_SALVAGE_H
#define TIERKV_STATE_DAMAGE_SALVAGE_H

#include "tiers/salvage.h"

#define SALVAGE_DIGITS_BYTES 21
#define SALVAGE_KINDS_BYTES  256

enum tiers_salvage_role salvage_role(const void *key, size_t key_len);
bool salvage_range_is_spare(const struct tiers_loss *range);
size_t salvage_stand_in(const void *key, size_t key_len, uint64_t revision,
                        unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX]);
/* What the row is, for people. */
const char *salvage_row_kind(const void *key, size_t key_len);
/* The same for all rows that a range may have had. */
const char *salvage_range_kinds(const struct tiers_loss *range,
                                char text[static SALVAGE_KINDS_BYTES]);
/* The part of the key that tells people which one it is. A number is written to `digits`. */
struct tiers_key salvage_row_name(struct tiers_key key, char digits[static SALVAGE_DIGITS_BYTES]);

#endif
