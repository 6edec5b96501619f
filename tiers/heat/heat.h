/* Heat: an estimate of how often a key was read recently. It covers every key of the store, in
 * constant memory.
 *
 * It is a count-min sketch (Cormode, Muthukrishnan 2005) of 4-bit counters, with conservative
 * update. Counters are halved as accesses come, each once in ten accesses per counter of the
 * sketch. So old accesses fade, as in TinyLFU (Einziger et al. 2017). The halvings are spread
 * evenly over the accesses. heat_age can make them come sooner.
 *
 * The sketch decides which keys enter the hot tier. The warm tier is far larger, and needs a longer
 * memory: each access also counts in a tracker (heat/tracker.h). The accesses of the tracker's sample tell
 * what to expect of each history (placement/density.h).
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

/* `counters` is rounded up to a power of two, at least 128. A byte holds two counters, and
 * HEAT_SKETCH_BYTES_MAX must hold all. The tracker is tiny. Returns NULL if out of memory. */
struct heat *heat_new(size_t counters);
void heat_free(struct heat *heat);

/* Both sizes are powers of two, from 64 to their maximum. Keys keep their estimates, as far as a
 * smaller tracker has room. One thread at a time; accesses may go on meanwhile. */
void heat_resize(struct heat *heat, size_t sketch_bytes, size_t tracker_bytes);
const struct tracker *heat_tracker(const struct heat *heat);
/* Sets tracker.joins_bursts. Call it before other threads use the heat. */
void heat_bursts_join(struct heat *heat);

/* Count one read, of the key alone or as part of a list. Return the new estimate, 1 to HEAT_MAX. */
unsigned heat_touch(struct heat *heat, uint64_t key_hash);
unsigned heat_touch_listed(struct heat *heat, uint64_t key_hash);
/* Notes an overwrite in the key's history. It adds no heat. */
void heat_touch_written(struct heat *heat, uint64_t key_hash);
/* Notes a read, unless one is known since the last write. For hits in memory, of which only a sample counts. */
void heat_read_confirm(struct heat *heat, uint64_t key_hash);

/* The single reads so far of keys that were hardly used before an overwrite. Without it, they would be cold. */
uint64_t heat_writes_read(const struct heat *heat);

/* The history of a key, with the density of a value of this size. See tiers_key_use. */
struct tiers_key_use heat_use(const struct heat *heat, uint64_t key_hash, uint32_t stored_bytes,
                              uint32_t mean_bytes);

/* Updates the densities by the accesses since the last call, which was so many ticks ago. `keys`: of the
 * store. One thread at a time. */
void heat_learn(struct heat *heat, uint64_t keys, double ticks);

/* Makes the processor fetch the memory that an estimate reads. */
void heat_prefetch(const struct heat *heat, uint64_t key_hash);

/* Returns the estimate, 0 to HEAT_MAX. */
unsigned heat_estimate(const struct heat *heat, uint64_t key_hash);

/* Ages the sketch by the `accesses` since the last call, so that each counter is halved about once in
 * `half_life` accesses. Leaves out the halvings that heat_touch has done. One thread at a time. */
void heat_age(struct heat *heat, uint64_t accesses, uint64_t half_life);

size_t heat_bytes(const struct heat *heat);

/* Sketch and tracker as words, to copy them to ones of the same size, as on another node. heat_save
 * copies `n` words, beginning with number `first`; heat_load writes them back. Accesses may go on
 * meanwhile. A resize in between mixes the words up, but is safe. */
size_t heat_words(const struct heat *heat);
void heat_save(const struct heat *heat, size_t first, uint64_t *ret_words, size_t n);
void heat_load(struct heat *heat, size_t first, const uint64_t *words, size_t n);

#endif
