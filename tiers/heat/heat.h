/* Heat: an estimate of how often a key was read recently. It covers every key of the store, in
 * constant memory.
 *
 * The estimate comes from a count-min sketch (Cormode, Muthukrishnan 2005) of 4-bit counters, with
 * conservative update. In a sketch of N counters, each counter is halved once in 10 * N accesses.
 * So old accesses fade, as in TinyLFU (Einziger et al. 2017). The halvings are spread evenly over
 * the accesses. heat_age can make them come sooner.
 *
 * The sketch decides which keys enter the hot tier. The warm tier is far larger, and needs
 * statistics that reach further back. So each access also counts in a tracker (heat/tracker.h),
 * which keeps a short access history for each key. From a sample of the tracker's keys, the engine
 * learns how many reads to expect after each history: the hit density (placement/density.h).
 *
 * Between two halvings an estimate is never too low, up to HEAT_MAX, unless threads race for a
 * counter. Any thread may call any function; a lost increment does no harm.
 */
#ifndef TIERS_HEAT_HEAT_H
#define TIERS_HEAT_HEAT_H

#include "heat/tracker.h"

#include <stddef.h>
#include <stdint.h>

#define HEAT_MAX 15

#define HEAT_SKETCH_BYTES_MAX  ((size_t)8 << 20)
#define HEAT_TRACKER_BYTES_MAX ((size_t)16 << 20)

struct heat;

/* Creates a sketch, and a tracker of minimal size. `counters` is rounded up to a power of two, at
 * least 128. A byte holds two counters, and all must fit into HEAT_SKETCH_BYTES_MAX. Returns NULL
 * if out of memory. */
struct heat *heat_new(size_t counters);
void heat_free(struct heat *heat);

/* Resizes the sketch and the tracker. Both sizes are powers of two, from 64 to their maximum. Keys
 * keep their statistics, as far as a smaller tracker has room. Only one thread may resize at a
 * time, but others may count accesses meanwhile. */
void heat_resize(struct heat *heat, size_t sketch_bytes, size_t tracker_bytes);
const struct tracker *heat_tracker(const struct heat *heat);
/* Makes a burst of reads count as one read in the tracker: once a key has two reads, further reads
 * that follow closely do not raise its count. Call it before other threads use `heat`. */
void heat_bursts_join(struct heat *heat);

/* Both functions count one read, and return the new estimate, 1 to HEAT_MAX. Use heat_touch_listed
 * for a key that is read as part of a range of keys. */
unsigned heat_touch(struct heat *heat, uint64_t key_hash);
unsigned heat_touch_listed(struct heat *heat, uint64_t key_hash);
/* Records an overwrite in the key's access history. The heat does not rise. */
void heat_touch_written(struct heat *heat, uint64_t key_hash);
/* Records a read in the tracker, unless the tracker already knows of a read since the key's last
 * write. Use it for hits in the hot tier, because only a sample of those reaches heat_touch. */
void heat_read_confirm(struct heat *heat, uint64_t key_hash);

/* Estimates how many reads, over all keys, would have found a cold value if the key had not been
 * overwritten. It counts each read that is the first after an overwrite. It leaves out keys that
 * were in use anyway: those with at least two reads, the last of them just before the overwrite. */
uint64_t heat_writes_read(const struct heat *heat);

/* Returns the key's access history, with the hit density for a value of `stored_bytes`.
 * `mean_bytes` is the mean size of the warm values. See tiers_key_use. */
struct tiers_key_use heat_use(const struct heat *heat, uint64_t key_hash, uint32_t stored_bytes,
                              uint32_t mean_bytes);

/* Updates the hit densities from the accesses since the last call. `ticks` is the time since that
 * call (tiers/placement.h defines a tick), and `keys` the number of keys in the store. Only one
 * thread may call it at a time. */
void heat_learn(struct heat *heat, uint64_t keys, double ticks);

/* Prefetches the key's cache lines in the sketch and the tracker. */
void heat_prefetch(const struct heat *heat, uint64_t key_hash);

/* Returns the key's heat, 0 to HEAT_MAX, without counting an access. */
unsigned heat_estimate(const struct heat *heat, uint64_t key_hash);

/* Ages the sketch by the `accesses` since the last call, so that each counter is halved about once
 * in `half_life` accesses. The halvings that heat_touch has done meanwhile count towards this. Only
 * one thread may call it at a time. */
void heat_age(struct heat *heat, uint64_t accesses, uint64_t half_life);

size_t heat_bytes(const struct heat *heat);

/* These functions copy the sketch and the tracker as an array of heat_words words, for example to
 * another node. Source and target must have the same size. heat_save copies `n` words out, from
 * index `first` on, and heat_load writes them back. Other threads may count accesses meanwhile. A
 * concurrent resize garbles the statistics, but is memory-safe. */
size_t heat_words(const struct heat *heat);
void heat_save(const struct heat *heat, size_t first, uint64_t *ret_words, size_t n);
void heat_load(struct heat *heat, size_t first, const uint64_t *words, size_t n);

#endif
