/* Prefetches parts of the index, so that the applier (the one thread that changes keys) does not
 * wait for the SSD. tiers/tiers.h includes this header.
 *
 * A put, a delete, a look-up and a scan read the index, whose pages may not be in memory. So the
 * applier first announces the keys and ranges that it will need. Threads of the engine read them in
 * parallel, while the applier does other work. The metadata of announced keys stays in memory until
 * tiers_preload_clear. The pages of ranges stay as long as the kernel keeps them.
 *
 * A preload changes no result and reports no error: the applier itself reads whatever is missing.
 * Only the applier may call these functions.
 */
#ifndef TIERS_PRELOAD_H
#define TIERS_PRELOAD_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_preload;

/* Creates a preload: the object that collects the announced keys and ranges, and reads them ahead.
 * Close it before the engine. Returns 0 or TIERS_NO_MEMORY. */
TIERS_NODISCARD int tiers_preload_open(struct tiers *tiers, struct tiers_preload **ret_preload);
/* Cancels the preload's reads, waits for those already sent to the disk, and frees the preload.
 * Accepts NULL. */
void tiers_preload_close(struct tiers_preload *preload);

/* Returns whether preloading is needed. Returns false while the index seems to be in memory.
 * tiers_preload_key and tiers_preload_range then only test whether a sample of the pages is still
 * in memory. Once a sampled page is not in memory, this returns true, and the caller should
 * announce everything again. */
bool tiers_preload_is_needed(const struct tiers_preload *preload);

/* These two functions announce a key or a range that the applier will read. The bounds of a range
 * are as for tiers_scan, and the applier will read at most `keys_max` of its keys. Arguments are
 * copied. Do not call them while reads are under way.
 *
 * Both return false if they ignore the announcement, because no preload is needed or this one is
 * full. A preload holds 131072 keys and ranges, with 16 MiB of keys.
 */
bool tiers_preload_key(struct tiers_preload *preload, enum tiers_space space, const void *key,
                       size_t key_len);
bool tiers_preload_range(struct tiers_preload *preload, enum tiers_space space, const void *from,
                         size_t from_len, const void *to, size_t to_len, uint32_t keys_max);

/* Starts reading the keys and ranges announced so far. Returns true if there is nothing left to
 * wait for. Otherwise call it again after the callback tiers_options.on_ready, which runs on one of
 * the reading threads. Once 262144 keys have been read from ranges, the remaining ranges are
 * skipped. */
bool tiers_preload_run(struct tiers_preload *preload);
/* Returns 0 if no read is under way, or else a counter that grows as long as the disk answers. */
uint64_t tiers_preload_progress(const struct tiers_preload *preload);
/* Forgets all announcements. Do not call it while reads are under way. */
void tiers_preload_clear(struct tiers_preload *preload);

#ifdef __cplusplus
}
#endif

#endif
