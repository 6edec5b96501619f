/* Merges keep the number of runs small, and remove replaced and deleted entries. Call these
 * functions on the mover (the background thread that writes the index), between two write
 * transactions, unless a comment says otherwise.
 *
 * A step is one transaction. It takes a range of keys out of neighbouring runs, and puts the newest
 * entry of each key into the oldest of these runs. So every commit leaves a valid list of runs, and
 * no merge has to be finished: a restart forgets its progress.
 *
 * A step reads about `bytes`. The errors are those of warm_write_commit.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_MERGE_H
#define TIERS_WARM_MERGE_H

#include "warm/warm.h"

#define WARM_MERGE_BYTES (4u << 20)

/* Whether warm_minor_step has work. A *minor* merge joins the newest runs once four of them have
 * about the same size, and the index has more than `runs_max` runs. */
bool warm_minor_due(const struct warm *warm, size_t runs_max);
[[nodiscard]] int warm_minor_step(struct warm *warm, size_t runs_max, uint64_t bytes);

/* *Freezes* the run in which a minor merge or warm_filters_step has just met damage, and all older
 * runs: minor merges and the computing of filters skip them from now on. Returns false if too many
 * runs are then frozen. */
bool warm_runs_freeze(struct warm *warm);

/* Does one step of the *major* merge, which moves the entries of all runs, and the rows of an
 * earlier format, into the base. Successive steps cycle through the keys, and skip ranges that only
 * the base has. Sets *ret_is_last when a round over all keys has ended. */
[[nodiscard]] int warm_major_step(struct warm *warm, uint64_t bytes, bool *ret_is_last);
/* Works like warm_major_step, but a step that begins before this user key stops just after it at
 * the latest. `key_len` 0 sets no such limit. */
[[nodiscard]] int warm_major_step_to(struct warm *warm, const void *key, size_t key_len,
                                     uint64_t bytes, bool *ret_is_last);

/* Whether the base may still have item blocks. Merges convert only the blocks that they change. */
bool warm_convert_due(const struct warm *warm);
/* Converts the next item blocks of the base. Call it only while the other runs have none, as after
 * a round of the major merge that has begun since warm_open. The last step stores that fact. */
[[nodiscard]] int warm_convert_step(struct warm *warm, uint64_t bytes);

struct record_range;
/* Allocates a *span*: a range of user keys that warm_span_step is to merge into the base. The
 * caller frees it. Returns NULL if memory is short. */
struct warm_span *warm_span_new(const struct record_range *range);
/* Allocates a span that covers all the earlier versions of keys that the index keeps
 * (tiers/kept.h). */
struct warm_span *warm_span_new_kept(void);
/* Merges the first part of the span into the base, and shrinks the span by that part. */
[[nodiscard]] int warm_span_step(struct warm *warm, struct warm_span *span, uint64_t bytes,
                                 bool *ret_is_done);

/* Whether a reader has reported a range with many tombstones, the entries of deleted keys. */
bool warm_tombstones_due(struct warm *warm);
/* Does one step of a major merge over the reported range, which removes its tombstones. */
[[nodiscard]] int warm_tombstones_step(struct warm *warm, uint64_t bytes);
struct warm_name;
struct MDB_val;
/* Reports a range in which a reader had to skip many tombstones. The report is ignored while
 * another range is pending. `last` begins with the byte of its space; NULL means no end. Any thread
 * may call it. */
void warm_tombstones_report(struct warm *warm, const struct warm_name *first,
                            const struct MDB_val *last);

/* Returns the number of reads of bounded ranges of user keys since the last call. Each such read
 * had to search every run. */
uint64_t warm_lists_take(struct warm *warm);

/* Whether a Bloom filter still has to be computed by warm_filters_step. Most filters are not stored
 * (warm/filter_file.h). So after opening, look-ups must read every run whose filter is still
 * missing. */
bool warm_filters_due(const struct warm *warm);
[[nodiscard]] int warm_filters_step(struct warm *warm, uint64_t bytes);

#endif
