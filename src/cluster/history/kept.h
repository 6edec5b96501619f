/* Fetches the replaced versions that the engine keeps (tiers/kept.h) to the shelves, and finds them until then.
 *
 * The work goes in rounds. A round lists the versions, and chooses some: those on the SSD first, then those of quiet
 * prefixes, then the others. It reads them in the order of the disk, syncs the shelves, and releases them. It takes half of
 * the cold disk's time, or a tenth while clients read from it. A version that nobody needs any more is never read.
 *
 * A version whose segment is missing stays in the engine until the file returns, or the history has no more use for it. A copy
 * of the history does not wait for that: it has the version as lost.
 *
 * The history's thread. The functions return 0 or a negative errno number. */
#ifndef TIERKV_CLUSTER_HISTORY_KEPT_H
#define TIERKV_CLUSTER_HISTORY_KEPT_H

#include "cluster/history/past.h"
#include "tiers/kept.h"

/* Begins as zeros. */
struct kept_fetch {
    uint64_t due_ms;  /* Of the next step */
    uint64_t fetched; /* The files have all versions that were replaced up to this revision */
    uint64_t hurry_upto, hurry_until_ms;
    uint64_t away_ms; /* Since then each round has met a missing segment; 0: the last one has not */
    uint64_t cold_reads, cold_read_ms; /* Of clients, and when that number last grew */
    struct tiers_kept head;            /* The place of the last read */
    struct prefixes prefixes;          /* The bytes that waited at the last round */
    bool has_listed;          /* A round has seen all versions since the shelves were opened */
    struct kept_round *round; /* NULL: none is under way */
};

/* Forgets the round. Its versions stay in the engine. */
void kept_fetch_close(struct kept_fetch *fetch);
/* At most one read of the cold disk, or about 20 ms of other work. */
int kept_fetch_step(struct kept_fetch *fetch, struct past *past);
/* Whether the files have all that was replaced up to that revision. If not, the next rounds take those first. */
bool kept_fetch_hurry(struct kept_fetch *fetch, struct past *past, uint64_t revision);

/* Visits the newest kept version of the key before that revision. Without `reads`, only its revision and `until` are set.
 * Results as for archive_versions. */
int kept_find(struct past *past, const void *key, size_t key_len, uint64_t before, bool reads,
              archive_visit visit, void *context);

/* The same for many keys, in the order of the disk. `i` is the place of the key. It leaves out values that are damaged. */
struct kept_wanted {
    const void *key;
    size_t key_len;
};
int kept_find_many(struct past *past, struct kept_wanted *wanted, size_t n, uint64_t before,
                   int (*visit)(void *context, size_t i, const struct archive_change *version),
                   void *context);

#endif
