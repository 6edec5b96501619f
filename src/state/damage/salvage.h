/* Decides which rows of the system space may be lost in a *salvage*, which drops the unreadable
 * keys of a damaged index (tiers/salvage.h). The functions are pure.
 *
 *   lost row                            consequence
 *   a user or a role                    its rights are gone
 *   a rule                              the rule no longer applies
 *   an item of the catalog, a lease,    the related rows and keys are adjusted:
 *   a key's expiry or lease             see state/machine/reconcile.h
 *   an erasure                          if unfinished, it erases earlier versions of all keys
 *   a lock delay                        the lock is free at once
 *   results of requests                 a repeated request is executed again
 *   any other row                       no correct state can be recovered
 */
#ifndef TIERKV_STATE_DAMAGE_SALVAGE_H
#define TIERKV_STATE_DAMAGE_SALVAGE_H

#include "tiers/salvage.h"

#define SALVAGE_DIGITS_BYTES 21
#define SALVAGE_KINDS_BYTES  256

enum tiers_salvage_role salvage_role(const void *key, size_t key_len);
bool salvage_range_is_spare(const struct tiers_loss *range);
/* Writes the value that replaces a lost erasure row. Such a row names the keys whose earlier
 * versions must be erased; the replacement names all keys. Returns the value's size. */
size_t salvage_stand_in(const void *key, size_t key_len, uint64_t revision,
                        unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX]);
/* Returns a human-readable name for the kind of a row, such as "user" or "lease". */
const char *salvage_row_kind(const void *key, size_t key_len);
/* Lists in `text` the kinds of rows that a lost range may have contained. Returns `text`. */
const char *salvage_range_kinds(const struct tiers_loss *range,
                                char text[static SALVAGE_KINDS_BYTES]);
/* Returns the part of a row's key that identifies the row in a report. If that part is a number, it
 * is formatted into `digits`. */
struct tiers_key salvage_row_name(struct tiers_key key, char digits[static SALVAGE_DIGITS_BYTES]);

#endif
