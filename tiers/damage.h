/* The list of damaged values, as the engine's parts see it: see tiers/repair.h. Any thread. Its mutex is held
 * for no I/O, and comes before registry_mutex, the locks of the hot tier and the mover's mutex. */
#ifndef TIERS_DAMAGE_H
#define TIERS_DAMAGE_H

#include "tiers/repair.h"
#include "warm/warm.h"

/* Whoever can find many damaged values pauses while this many wait for their first attempt, or for the mover. */
#define DAMAGE_PENDING_MANY 256

struct damage;

struct damage *damage_new(void); /* NULL: out of memory */
void damage_free(struct damage *damage);

/* Lists the value of this item. Of the item it reads only metadata, claims, digest and length. */
void damage_note(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                 const struct warm_item *item);
/* The same for a reader, with the results of damage_await. TIERS_BUSY: the list has no room now. */
int damage_meet(struct tiers *tiers, enum tiers_space space, const void *key, size_t key_len,
                const struct warm_item *item, const struct tiers_record **ret_record);
/* What has become of a listed value.
 *
 *   0               *ret_record is a good copy; the caller releases it. `ret_record` may be NULL
 *   TIERS_PENDING   readers that await repairs are woken when its attempt ends
 *   TIERS_STALE     it was rewritten or replaced: look the key up again
 *   TIERS_CORRUPT   it is lost, or waits */
int damage_await(struct tiers *tiers, uint64_t digest, const struct tiers_record **ret_record);
/* After TIERS_CORRUPT. False: a good copy may yet come. */
bool damage_is_lost(struct damage *damage, uint64_t digest);
/* As tiers_repair_lost, but with the values that wait. */
size_t damage_failing(struct damage *damage, struct tiers_damaged *ret_damaged, size_t n_max);

/* See tiers_index_is_damaged. */
void damage_index_note(struct tiers *tiers);
/* Counts the calls of that function. */
uint64_t damage_index_findings(const struct damage *damage);
/* See tiers_index_hidden. */
void damage_hidden_note(struct damage *damage, const struct tiers_hidden *hidden);
/* Whether the mover goes on after this error of the index. If so, the damage is noted. */
bool damage_endure(struct tiers *tiers, int error);

size_t damage_pending(struct damage *damage);
void damage_stats(struct damage *damage, struct tiers_stats *stats);

/* ---- For the mover ---- */

/* Retains up to `n_max` good copies, and returns their number. */
size_t damage_copies(struct damage *damage, const struct tiers_record **ret_records, size_t n_max);
/* Copies value number `i`. False: there are fewer. */
bool damage_at(struct damage *damage, size_t i, struct tiers_damaged *ret_damaged);
/* The later values move up by one. */
void damage_remove(struct tiers *tiers, uint64_t digest, bool is_repaired);
/* Whether the last write of good copies has failed. If so, any thread may drop those that readers have asked for. */
void damage_stuck_set(struct damage *damage, bool is_stuck);
/* True, once: a value found no room, and now there is plenty. */
bool damage_was_missed(struct damage *damage);
/* Counts the values that were lost since the last call, and copies the first. */
size_t damage_losses_take(struct damage *damage, struct tiers_damaged *ret_first);

#endif
