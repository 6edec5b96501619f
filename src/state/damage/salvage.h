/* Which rows of the system space a salvage may give up: see tiers/salvage.h. Pure.
 *
 *   row                                   what happens without it
 *   a user, a role                        its rights are gone
 *   a rule, an item of the catalog        it is gone
 *   a lease                               it becomes a plain lease of a day, and keeps its keys
 *   an erasure                            if it has not finished, it erases the earlier versions of all keys
 *   the end, lease or lock delay of a key the key stays, or the lock is free
 *   results of requests                   a repeated request runs again
 *   all others                            there is no right state
 */
#ifndef TIERKV_STATE_DAMAGE_SALVAGE_H
#define TIERKV_STATE_DAMAGE_SALVAGE_H

#include "tiers/salvage.h"

enum tiers_salvage_role salvage_role(const void *key, size_t key_len);
size_t salvage_stand_in(const void *key, size_t key_len, uint64_t revision,
                        unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX]);
/* What the row is, for the log. *ret_skipped: the bytes of the key before its name. */
const char *salvage_row_kind(const void *key, size_t key_len, size_t *ret_skipped);

#endif
