/* Keeps replaced versions of user keys, until the program has taken them. So no write waits for a read of an old value.
 *
 * The program asks for a version while it is being replaced (tiers/replaced.h). The flush then moves the version's item,
 * with its value or its place in the cold tier, aside in the index. It reads nothing from the cold disk. The program reads
 * the *kept* versions when it likes, in the order of the disk, and releases them. They outlast a restart.
 *
 * Kept versions are no part of the state: state hash, key counts, scans and checkpoints leave them out. A key has at most
 * one. The engine gives a version up if a later one of its key is kept, beyond the limit, and when the SSD is nearly
 * full. tiers_kept_count tells of that. A purge removes those that it covers.
 *
 * Any thread may call these functions, unless a comment says otherwise. */
#ifndef TIERS_KEPT_H
#define TIERS_KEPT_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* An applier function. Call it after each opening, once tiers_purge has got the waiting requests again. Until then
 * nothing is kept or found. Releases up to 0.4 refuse an index that has ever kept a version. */
void tiers_keep_begin(struct tiers *tiers);
/* Inside a call of tiers_replaced: keeps that version. False: it cannot, since tiers_keep_begin was not called. */
bool tiers_keep(struct tiers *tiers);
/* For their stored bytes; none at first. Beyond it the engine keeps only those of revisions that replace few keys, up to
 * a quarter more. The same holds for their room in the index: an eighth of warm_bytes, or 64 MiB. 0 gives all up. */
void tiers_keep_limit(struct tiers *tiers, uint64_t bytes_max);

struct tiers_kept_status {
    uint64_t n;         /* With those that wait for the flush */
    uint64_t bytes;     /* As stored */
    uint64_t until_max; /* None was replaced later */
    uint64_t
        lost_until; /* The last revision that has replaced a version which was given up. It is durable */
    uint64_t n_lost;      /* Since the opening */
    uint64_t n_releasing; /* Released, but still listed */
};
void tiers_kept_count(struct tiers *tiers, struct tiers_kept_status *ret_status);

struct tiers_kept {
    const void *key;
    size_t key_len;
    uint64_t revision, until; /* Its own, and the one that has replaced it */
    uint64_t segment, offset; /* Where the value lay when it was found. Segment 0: on the SSD */
    uint32_t bytes;           /* As stored */
};

/* The next two may wait for the SSD, but never for the cold disk. */

/* The newest one of the key before that revision. It borrows the key. 0, TIERS_NOT_FOUND, or a failure of the index. */
int tiers_kept_find(struct tiers *tiers, const void *key, size_t key_len, uint64_t before,
                    struct tiers_kept *ret_kept);
/* Visits the flushed ones behind the key `after`, in the order of their keys and in one snapshot. So `visit` should soon
 * return true, which ends the work with 0. TIERS_NOT_FOUND: it has visited all. */
int tiers_kept_each(struct tiers *tiers, const void *after, size_t after_len,
                    bool (*visit)(void *context, const struct tiers_kept *kept), void *context);

/* Reads the first version, and the next ones as far as one read of the cold disk brings them. Waits for both disks.
 * Returns their number. Key, revision and `until` have to be right; a version that is still current will do, too.
 *
 * `take` gets each one's place in the array, and a borrowed record or else TIERS_NOT_FOUND, TIERS_CORRUPT or another failure. */
size_t tiers_kept_read(struct tiers *tiers, const struct tiers_kept *versions, size_t n,
                       void (*take)(void *context, size_t i, int status,
                                    const struct tiers_record *record),
                       void *context);
/* Whether the engine has missed the version's file or the end of it, and still does. The version stays, and reading it
 * gives TIERS_IO. Touches the cold disk only for a segment that is known to be damaged. */
bool tiers_kept_is_away(struct tiers *tiers, const struct tiers_kept *version);
/* Their order on the disk: below, at or above 0. */
int tiers_kept_compare(const struct tiers_kept *a, const struct tiers_kept *b);

/* The mover removes it soon. Never waits. Without memory the version stays. */
void tiers_kept_release(struct tiers *tiers, const struct tiers_kept *version);

#ifdef __cplusplus
}
#endif

#endif
