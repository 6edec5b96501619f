/* Keeps the last QUIET_VERSIONS versions of each key after the journal has dropped them. If they do
 * not all fit, the least often written ("quiet") keys keep theirs, and among equals those that came
 * first. Keys whose whole prefix is quiet come before all others.
 *
 * A version's rank says how often its key is written, and that changes. So a store that is almost
 * full is compacted now and then, in two passes. The first counts the versions by their new ranks.
 * If enough can be dropped, the second moves the rest to another store, which then replaces the
 * first. Until then, new versions may exceed the size limit by the size of the busier keys'
 * versions, which the compaction will drop.
 *
 * Authorship records are kept in the same way, but they do not age: their versions may still be
 * current. Those with an author or a note come before all others.
 *
 * One thread calls these functions. They return 0 or a negative errno number. After a failure only
 * quiet_close may follow.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_QUIET_H
#define TIERKV_HISTORY_VERSIONS_QUIET_H

#include "history/versions/prefixes.h"
#include "history/versions/version_store.h"
#include "tiers/tiers.h"

#define QUIET_VERSIONS 10
#define QUIET_STORES   2
#define QUIET_RANKS    64

/* Callback that reads a key's present metadata, or zeros if the key is absent. Returns false if it
 * cannot be read. */
typedef bool (*quiet_find)(void *context, const void *key, size_t key_len,
                           struct tiers_meta *ret_meta);

struct quiet_tally {
    uint64_t bytes[QUIET_RANKS], all_bytes;
    /* Keys that are being written often right now normally get a penalty on their rank, but a small
     * share of each rank is exempt. These are the exempt bytes of each rank (rank_of in quiet.c).
     */
    uint64_t spared[QUIET_RANKS];
};

enum quiet_kind { QUIET_VALUES, QUIET_AUTHORSHIP };

struct quiet {
    enum quiet_kind kind;
    const struct volume_series *journal;
    /* The owner may set `find` and `context` after quiet_open. Without them, no rank changes. */
    quiet_find find;
    void *context;
    /* The two stores. New versions go to `kept`. While a compaction moves versions, `next` has the
     * older ones, which are already moved. Each version is stored with the time at which it was
     * replaced. */
    struct version_store stores[QUIET_STORES], *kept, *next;
    struct prefixes prefixes;
    /* The stored bytes of each rank, as the last compaction counted them, plus all changes since.
     */
    struct quiet_tally tally;

    enum { QUIET_RESTS, QUIET_COUNTS, QUIET_MOVES } phase;
    /* The part of the compaction that quiet_compact_allow has allowed, and how many versions and
     * bytes of values it has dealt with so far. */
    struct quiet_portion {
        bool is_open;
        size_t n, bytes;
    } portion;
    /* The position in the store `kept` that the compaction's current pass has reached. */
    uint64_t place;
    struct quiet_tally seen;
    /* For each rank, how many bytes of versions the compaction keeps. */
    uint64_t quotas[QUIET_RANKS];
    /* When the first version in the newest volume of the store `next` was replaced. */
    uint64_t volume_ms;
    uint64_t begun_ms, begun_revision, rests_until_ms;
};

/* A summary of a key's changes in the journal after one version. */
struct quiet_successors {
    uint64_t last; /* The revision of the last change */
    uint32_t n;
    bool is_deleted;
};

/* Opens the two stores, in folders below the journal's. They get a share of its size limit. Zero
 * `quiet` first. */
int quiet_open(struct quiet *quiet, const struct volume_series *journal, enum quiet_kind kind);
void quiet_close(struct quiet *quiet);
uint64_t quiet_bytes(const struct quiet *quiet);

/* Stores a version that was replaced at `ended_ms`, if its key is quiet enough and the version is
 * not erased. A key's versions must come oldest first. */
int quiet_keep(struct quiet *quiet, const struct volume_series_change *version,
               const struct quiet_successors *successors, uint64_t ended_ms);
/* Stores the time and authorship of a current version, if its key is quiet enough. A key's versions
 * must come oldest first. */
int quiet_keep_authorship(struct quiet *quiet, const struct volume_series_change *version);
/* Deletes the volumes whose versions were all replaced by `ended_ms`. */
int quiet_expire(struct quiet *quiet, uint64_t ended_ms);
/* Begins a compaction if one is due, and allows it one more bounded portion of work. So the caller
 * sets the pace. Set `hurries` if many versions are about to come. */
int quiet_compact_allow(struct quiet *quiet, uint64_t now_ms, bool hurries);
/* Works on the allowed portion, if there is one. Is resumable (step.h), and may return STEP_PAUSED.
 */
int quiet_compact(struct quiet *quiet, uint64_t now_ms, uint64_t until_ms);

#endif
