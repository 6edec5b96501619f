/* The engine's internal interface to the list of damaged values. tiers/repair.h describes how they
 * are repaired.
 *
 * Any thread may call these functions. The list's mutex is never held during I/O. In the lock order
 * it comes before registry_mutex, the locks of the hot tier, and the mutex of the mover (the
 * engine's background thread).
 */
#ifndef TIERS_REPAIR_DAMAGE_H
#define TIERS_REPAIR_DAMAGE_H

#include "tiers/repair.h"
#include "warm/warm.h"

/* Scans that can find many damaged values pause while this many values wait for their first repair
 * attempt, or for the mover to write them. */
#define DAMAGE_PENDING_MANY 256

struct damage;

struct damage *damage_new(void); /* Returns NULL if out of memory */
void damage_free(struct damage *damage);

/* Adds the value of the index entry `item` to the list of damaged values. Uses only the item's
 * `meta`, `claims` (lease and lock), `digest` and `value_len`. */
void damage_note(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                 const struct warm_item *item);
/* Calls damage_note and damage_await in one step, for a reader that has met a damaged value.
 * Returns the results of damage_await, or TIERS_BUSY if the list has no room now. */
[[nodiscard]] int damage_meet(struct tiers *tiers, enum tiers_space space, const void *key,
                              size_t key_len, const struct warm_item *item,
                              const struct tiers_record **ret_record);
/* Gets the state of a listed value's repair. `digest`, the hash of key, value and metadata,
 * identifies the value. Does not block.
 *
 *   0               *ret_record is a good copy; the caller releases it. `ret_record` may be NULL
 *   TIERS_PENDING   the attempt has not ended; readers that await repairs are woken when it does
 *   TIERS_STALE     the value was rewritten or replaced: look the key up again
 *   TIERS_CORRUPT   the value is lost, or its repair is postponed
 */
[[nodiscard]] int damage_await(struct tiers *tiers, uint64_t digest,
                               const struct tiers_record **ret_record);
/* Returns true if the value is lost, and false if a good copy may still arrive. After TIERS_CORRUPT
 * from damage_await, this tells a lost value from a postponed repair. */
bool damage_is_lost(struct damage *damage, uint64_t digest);
/* Copies up to `n_max` entries whose value is lost or whose repair is postponed, and returns their
 * number. */
size_t damage_failing(struct damage *damage, struct tiers_damaged *ret_damaged, size_t n_max);

/* Records that the index is damaged, so that tiers_index_is_damaged returns true. */
void damage_index_note(struct tiers *tiers);
/* Returns how often damage_index_note has been called. */
uint64_t damage_index_findings(const struct damage *damage);
/* Records keys that damage in the index has made unreadable, for tiers_index_hidden. */
void damage_hidden_note(struct damage *damage, const struct tiers_hidden *hidden);
/* Returns true if the mover may continue after this error from the index. The damage is then
 * recorded with damage_index_note. */
bool damage_tolerate(struct tiers *tiers, int error);

size_t damage_pending(struct damage *damage);
void damage_stats(struct damage *damage, struct tiers_stats *stats);

/* ---- For the mover ---- */

/* Gets up to `n_max` good copies that wait to be written, and returns their number. The caller
 * releases the records. */
size_t damage_copies(struct damage *damage, const struct tiers_record **ret_records, size_t n_max);
/* Copies entry `i` of the list. Returns false if `i` is past the end. */
bool damage_at(struct damage *damage, size_t i, struct tiers_damaged *ret_damaged);
/* Removes the value with this digest from the list. The index of each later entry drops by one. */
void damage_remove(struct tiers *tiers, uint64_t digest, bool is_repaired);
/* Records whether the mover's last attempt to write repaired values to disk has failed. While that
 * is so, any thread may make room in the list by dropping good copies that were fetched for waiting
 * readers. */
void damage_stuck_set(struct damage *damage, bool is_stuck);
/* Returns true if a damaged value is missing from the list for lack of room, and the list is now at
 * most half full. After a true result, returns false until another value finds no room. */
bool damage_was_missed(struct damage *damage);
/* Counts the values that were lost since the last call, and copies the first. */
size_t damage_losses_take(struct damage *damage, struct tiers_damaged *ret_first);

#endif
