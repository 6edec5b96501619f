/* Keeps replaced versions of user keys until the program has read them. So no write has to wait for
 * a read of the old value.
 *
 * 1. The program calls tiers_keep while a version is being replaced (tiers/replaced.h).
 * 2. The flush moves the version's index entry, with its value or its cold location, to a separate
 *    part of the index. This reads nothing from the cold disk.
 * 3. The program later reads the *kept* versions in disk order, and releases them. Until then they
 *    survive restarts.
 *
 * Kept versions are no part of the state: state hash, key counts, scans and checkpoints leave them
 * out. A key has at most one kept version. The engine drops a version if a later version of its key
 * is kept, if the limit of tiers_keep_limit is exceeded, or if the SSD is nearly full.
 * tiers_kept_count reports these losses. A purge (a request to erase old versions, tiers/purge.h)
 * removes the kept versions in its key range.
 *
 * Any thread may call these functions, unless a comment says otherwise.
 */
#ifndef TIERS_KEPT_H
#define TIERS_KEPT_H

#include "tiers/packed.h"
#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Enables kept versions; until then none is kept or found. Call it after each tiers_open, on the
 * thread that changes keys. Before this call, repeat all unfinished requests to erase old versions
 * (tiers_purge in tiers/purge.h). */
void tiers_keep_begin(struct tiers *tiers);
/* Keeps the version that is being replaced. Call it only inside a tiers_replaced callback. Returns
 * false if tiers_keep_begin was not called. */
bool tiers_keep(struct tiers *tiers);
/* Limits the stored bytes of all kept versions. By default there is no limit; 0 drops all kept
 * versions.
 *
 * A write that replaces only a few keys still gets its old versions kept, until the limit is
 * exceeded by a quarter. The same allowance applies to a second, fixed limit on the space that kept
 * versions take in the index: an eighth of tiers_options.warm_bytes, but at least 64 MiB.
 */
void tiers_keep_limit(struct tiers *tiers, uint64_t bytes_max);

struct tiers_kept_status {
    uint64_t n;         /* Number of kept versions, including those not yet flushed */
    uint64_t bytes;     /* Size on disk of the kept versions that are already flushed */
    uint64_t until_max; /* No kept version was replaced after this revision */
    /* Every version that the engine has dropped, instead of keeping it, was replaced at or before
     * this revision. The number survives restarts, but may lag until the next flush. */
    uint64_t lost_until;
    uint64_t n_lost;      /* Versions dropped since the engine was opened */
    uint64_t n_releasing; /* Versions that are released, but not yet removed from the index */
};
void tiers_kept_count(struct tiers *tiers, struct tiers_kept_status *ret_status);

struct tiers_kept {
    const void *key;
    size_t key_len;
    uint64_t revision, until; /* The version's revision, and the revision that replaced it */
    /* The cold-tier file and the offset that held the value at the time of the look-up; segment 0
     * means that the value was on the SSD. */
    uint64_t segment, offset;
    uint32_t
        bytes; /* Size on disk, or its share of a block that several values are compressed in */
};

/* tiers_kept_find and tiers_kept_each may wait for the SSD, but never for the cold disk. */

/* Finds the key's newest kept version with a revision below `before`. ret_kept->key points to the
 * caller's `key`. Returns 0, TIERS_NOT_FOUND, or an error from reading the index. */
TIERS_NODISCARD int tiers_kept_find(struct tiers *tiers, const void *key, size_t key_len,
                                    uint64_t before, struct tiers_kept *ret_kept);
/* Calls `visit` for each flushed kept version whose key follows `after`, in key order. One snapshot
 * of the index stays open meanwhile, so `visit` should soon stop the scan by returning true.
 * Returns 0 if `visit` stopped it, TIERS_NOT_FOUND after the last version, TIERS_BUSY before
 * tiers_keep_begin or if the index has too many readers, or an error from reading the index. */
TIERS_NODISCARD int tiers_kept_each(struct tiers *tiers, const void *after, size_t after_len,
                                    bool (*visit)(void *context, const struct tiers_kept *kept),
                                    void *context);

/* Reads versions[0], and as many of the following versions as one read of the cold disk covers.
 * Returns the number of versions passed to `take`. May block on both disks. Each version needs a
 * correct key, revision and `until`. The function can also read a version that is still current.
 *
 * `take` gets the version's index in the array, and either status 0 with a borrowed record, or
 * TIERS_NOT_FOUND, TIERS_CORRUPT or another error.
 */
size_t tiers_kept_read(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                       void (*take)(void *context, size_t i, int status,
                                    const struct tiers_record *record),
                       void *context);
/* Like tiers_kept_read, but `take` gets descriptions (tiers/description.h), and no value is read.
 * A version whose metadata was lost to damage is read as usual. */
size_t tiers_kept_describe(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                           void (*take)(void *context, size_t i, int status,
                                        const struct tiers_record *record),
                           void *context);
/* Like tiers_kept_read, for a program that stores the versions compressed (tiers/packed.h). Beside
 * a verified record, `take` borrows the same version as the disk has it. `packed` is NULL if the
 * value is not compressed there by itself, or if a purge is unfinished: a dictionary may then still contain
 * pieces of the erased values. */
size_t tiers_kept_read_packed(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                              void (*take)(void *context, size_t i, int status,
                                           const struct tiers_record *record,
                                           const struct tiers_packed *packed),
                              void *context);
/* Returns true if the cold-tier file that holds the version's value is known to be missing or
 * truncated, and has not come back. The version stays kept, and reading it gives TIERS_IO. Accesses
 * the cold disk only for a file that is known to be damaged. */
bool tiers_kept_is_away(struct tiers *tiers, const struct tiers_kept *version);
/* Compares two versions by their location on disk. The result is as for memcmp. */
int tiers_kept_compare(const struct tiers_kept *a, const struct tiers_kept *b);

/* Releases a version, which the engine soon removes in the background. Never waits. If memory runs
 * out, the version stays kept. */
void tiers_kept_release(struct tiers *tiers, const struct tiers_kept *version);

#ifdef __cplusplus
}
#endif

#endif
