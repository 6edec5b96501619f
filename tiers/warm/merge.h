/* Merges keep the runs few, and remove their garbage. Mover thread, between two write transactions, unless a
 * comment says otherwise.
 *
 * A step is one transaction. It takes a range of keys out of neighbouring runs, and puts the newest entry of
 * each key into the oldest of them. So every commit leaves a plain list of runs, and no merge has to be
 * finished: a restart forgets where it was.
 *
 * Errors as for warm_write_commit. A step reads about `bytes`.
 */
#ifndef TIERS_WARM_MERGE_H
#define TIERS_WARM_MERGE_H

#include "warm/warm.h"

#define WARM_MERGE_BYTES (4u << 20)

/* A *minor* merge joins the newest runs once there are four of about one size, and more than `runs_max` in
 * all. */
bool warm_minor_due(const struct warm *warm, size_t runs_max);
int warm_minor_step(struct warm *warm, size_t runs_max, uint64_t bytes);

/* After a minor merge or a filter has met damage: these leave that run and the older ones alone from now on.
 * False: there are too many. */
bool warm_runs_freeze(struct warm *warm);

/* A *major* merge moves the entries of all runs, and the rows of an earlier format, into the base. Its hand
 * goes round the keys, and skips ranges that only the base has. *ret_is_last: the round has ended. */
int warm_major_step(struct warm *warm, uint64_t bytes, bool *ret_is_last);
/* The same, but a step that begins before this user key ends right behind it. `key_len` 0: none. */
int warm_major_step_to(struct warm *warm, const void *key, size_t key_len, uint64_t bytes,
                       bool *ret_is_last);

/* A *span* is a range of user keys that a major merge has yet to pass. The caller frees it. NULL: out of memory. */
struct key_range;
struct warm_span *warm_span_new(const struct key_range *range);
/* The same for all of the kept space. */
struct warm_span *warm_span_new_kept(void);
int warm_span_step(struct warm *warm, struct warm_span *span, uint64_t bytes, bool *ret_is_done);

/* *Litter* is a range of deleted keys that a reader had to pass. Its step is a major one. */
bool warm_litter_due(struct warm *warm);
int warm_litter_step(struct warm *warm, uint64_t bytes);
/* Any thread. `last` has its space; NULL: the range has no end. One range is kept at a time. */
struct warm_name;
struct MDB_val;
void warm_litter_note(struct warm *warm, const struct warm_name *first, const struct MDB_val *last);

/* The reads of bounded ranges of user keys since the last call. Each has paid for every run. */
uint64_t warm_lists_take(struct warm *warm);

/* Most filters are not stored (warm/filter_file.h). After the opening, look-ups read every run whose filter is still missing. */
bool warm_filters_due(const struct warm *warm);
int warm_filters_step(struct warm *warm, uint64_t bytes);

#endif
