/* Keeps the applier from waiting for the SSD. tiers/tiers.h includes this header.
 *
 * A put, a delete, a look-up and a scan read the index, whose pages may not be in memory. So the
 * applier first announces the keys and ranges that it will need. Threads of the engine read them in
 * parallel, while the applier does other work. The metadata of announced keys stays in memory until
 * tiers_preload_clear. The pages of ranges stay as long as the kernel keeps them.
 *
 * A preload changes no result and reports no error: the applier itself reads whatever is missing.
 * All of these are applier functions. */
#ifndef TIERS_PRELOAD_H
#define TIERS_PRELOAD_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_preload;

/* 0 or TIERS_NO_MEMORY. Close it before the engine. */
int tiers_preload_open(struct tiers *tiers, struct tiers_preload **ret_preload);
/* Cancels its reads, and waits for those that the disk has got. Accepts NULL. */
void tiers_preload_close(struct tiers_preload *preload);

/* False while the index seems to be in memory. Announcements then only check a sample of the pages.
 * If one is missing, this becomes true, and the caller should announce everything again. */
bool tiers_preload_is_needed(const struct tiers_preload *preload);

/* Announce a key, or a range as tiers_scan takes it, of which the applier reads `keys_max` keys at
 * most. Arguments are copied. Not while reads are under way.
 *
 * False: it was not noted, because no preload is needed or this one is full. It holds 131072 keys and
 * ranges, with 16 MiB of keys. */
bool tiers_preload_key(struct tiers_preload *preload, enum tiers_space space, const void *key,
                       size_t key_len);
bool tiers_preload_range(struct tiers_preload *preload, enum tiers_space space, const void *from,
                         size_t from_len, const void *to, size_t to_len, uint32_t keys_max);

/* Starts the reads for the announcements so far. True: nothing is left to wait for. False: call it
 * again after on_ready, which one of the reading threads calls. No further range is begun once
 * ranges have yielded 262144 keys. */
bool tiers_preload_run(struct tiers_preload *preload);
/* 0: no read is under way. Otherwise a number that grows as long as the disk answers. */
uint64_t tiers_preload_progress(const struct tiers_preload *preload);
/* Forgets all announcements. Not while reads are under way. */
void tiers_preload_clear(struct tiers_preload *preload);

#ifdef __cplusplus
}
#endif

#endif
