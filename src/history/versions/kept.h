/* Moves the replaced versions that the engine keeps (tiers/kept.h) into the history's files, and
 * finds them until then.
 *
 * The work goes in rounds. A round lists the versions, and chooses some: those on the SSD first,
 * then those of rarely written prefixes, then the others. It reads them in disk order, syncs the
 * files, and releases the versions. A round takes half of the cold disk's time, or a tenth while
 * clients read from it. A version that nobody needs any more is never read.
 *
 * A version whose segment (a file of the cold tier) is missing stays in the engine until the file
 * returns, or the history has no more use for it. A copy of the history does not wait for that
 * file: the copy lists the version as lost.
 *
 * Only the history's thread calls these functions. They return 0 or a negative errno number.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_KEPT_H
#define TIERKV_HISTORY_VERSIONS_KEPT_H

#include "history/period.h"
#include "tiers/kept.h"

/* The state of the fetching job. Initialize it with zeros. */
struct kept_fetch {
    uint64_t due_ms;  /* When the next step is due */
    uint64_t fetched; /* The files have all versions that were replaced up to this revision */
    uint64_t hurry_upto, hurry_until_ms;
    /* Since this time, every round has listed a version whose file in the cold tier is missing. 0
     * if the last round listed no such version. */
    uint64_t missing_since_ms;
    /* Clients' cold reads so far, and when that count last grew. */
    uint64_t cold_reads, cold_read_ms;
    struct tiers_kept head; /* The position on the cold disk of the last read */
    /* For each key prefix, the bytes of replaced versions that the engine held when a round last
     * listed them. */
    struct prefixes prefixes;
    bool has_listed;          /* A round has listed all versions since the files were opened */
    struct kept_round *round; /* The round in progress, or NULL */
};

/* Forgets the round. Its versions stay in the engine. */
void kept_fetch_close(struct kept_fetch *fetch);
/* Does one step: at most one read of the cold disk, or other work until `until_ms`. `erased` is the
 * serial of the last erasure that the history has finished. */
int kept_fetch_step(struct kept_fetch *fetch, struct period *period, uint64_t erased,
                    uint64_t until_ms);
/* Whether the files have all versions that were replaced up to `revision`. If not, makes the next
 * rounds fetch those first. */
bool kept_fetch_hurry(struct kept_fetch *fetch, struct period *period, uint64_t revision);

/* How much of a version is read. Only KEPT_VALUE may wait for the cold disk. */
enum kept_detail {
    KEPT_REVISIONS, /* Only the revisions that wrote and replaced it */
    KEPT_METADATA,  /* All but the value, which is NULL. Its length is set */
    KEPT_VALUE,
};

/* Calls `visit` for the key's newest replaced version in the engine whose revision is below
 * `before`. Results as for volume_series_versions() in volume_series.h. */
int kept_find(struct period *period, const void *key, size_t key_len, uint64_t before,
              enum kept_detail detail, volume_series_change_visitor visit, void *context);

/* A key for kept_find_many, which is like kept_find but reads in disk order and skips damaged
 * values. Its callback gets the key's index as `i`. */
struct kept_wanted {
    const void *key;
    size_t key_len;
};
int kept_find_many(struct period *period, struct kept_wanted *wanted, size_t n, uint64_t before,
                   enum kept_detail detail,
                   int (*visit)(void *context, size_t i,
                                const struct volume_series_change *version),
                   void *context);

#endif
