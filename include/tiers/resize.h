/* Changes settings of a running engine: the sizes of the tiers, and the key prefixes whose values
 * must never move to the cold tier. */
#ifndef TIERS_RESIZE_H
#define TIERS_RESIZE_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Applies these members of `options`, and ignores all others:
 *
 *   hot_bytes, warm_bytes
 *   keep_warm, n_keep_warm          they replace all prefixes, and are copied
 *   flush_bytes, dirty_bytes_max    0 stands for the default, as in tiers_open
 *
 * Reads and writes go on meanwhile. The caller's thread evicts from a hot tier that shrinks, which
 * may take a second for each GiB. A lower dirty_bytes_max comes into force as flushes make room.
 * Values move between the warm and the cold tier in the background. The keys' access statistics are
 * kept. After a change of hot_bytes, tiers_curve begins anew.
 *
 * The hot tier keeps the number of shards that it was opened with. Each shard (an independent part
 * of the hot tier) needs 16 KiB, and caches no value that is larger than its part of hot_bytes.
 *
 * Returns 0, TIERS_INVALID or TIERS_NO_MEMORY. After a failure nothing has changed, and
 * `error_text` (may be NULL) has one sentence. Any thread, but one call at a time, and not from a
 * callback of the engine. Waits for no disk. */
TIERS_NODISCARD int tiers_resize(struct tiers *tiers, const struct tiers_options *options,
                                 char *error_text, size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
