/* Decides when the warm tier merges its sorted runs (warm/merge.h), and when it punches holes to
 * return free pages to the file system (warm/lmdb/holes.h). A minor merge joins the newest runs. A major
 * merge joins all runs for a key range, and removes *garbage*: replaced and deleted entries. Mover
 * thread only. */
#ifndef TIERS_MOVER_MERGE_H
#define TIERS_MOVER_MERGE_H

#include "tiers/tiers.h"
#include "warm/lmdb/extents.h"

#include <stdint.h>

struct mover;
struct warm_span;
struct warm_usage;

struct mover_merges {
    uint64_t retry_ms; /* After a failure, the time when merges resume */
    unsigned halvings; /* How often the step size is halved, because larger steps have failed */
    uint64_t busy_until_ms; /* Measures the write load: each flush moves this time ahead */
    uint64_t flushed_seen;
    /* After a large flush, more garbage and runs are allowed until this time. */
    uint64_t flood_until_ms;
    /* Many list requests came before the last large flush. Extra runs and garbage would slow lists
     * down, so background merges then keep to the usual limits. */
    bool has_lists;
    bool is_calm;        /* The write load was low at the last step */
    unsigned steps;      /* Counter by which minor and major merges alternate */
    bool has_met_damage; /* A merge has met damage, so major merges are disabled */
    bool is_migrating;
    bool is_punching;
    uint64_t holes_hand;
    /* On btrfs, the hole punching ends by writing this part of the file again. */
    struct warm_rewrite rewrite;
    /* Bytes of free pages that the last hole punching could not release. */
    uint64_t free_bytes_left;
    /* Moving values to or within the cold tier rewrites their index entries in key order, which
     * leaves garbage. This is the last key of the latest such batch (mover_merge_follow). */
    unsigned char moved_key[TIERS_LONG_KEY_BYTES_MAX];
    size_t moved_key_len;
    /* The fields below track a request by mover_merge_all. rounds_asked is the number of rounds
     * through all keys that the major merge must still finish. */
    unsigned rounds_asked;
    bool converts; /* The last of these rounds is one of warm_convert_step */
    bool are_holes_asked;
    /* The running hole punching began after the merge that mover_merge_all requested had ended. */
    bool is_punching_asked;
    int asked_error;
};

/* Returns the bytes of garbage that are too few to be worth a merge. Demotion leaves room for them
 * in the budget. */
uint64_t mover_garbage_tolerated(const struct warm_usage *usage);

/* Notes that demotion or compaction has left garbage up to this user key. While the write load is
 * low, a major merge step that starts before this key stops there at the latest, except during
 * mover_merge_all. */
void mover_merge_follow(struct mover *mover, const void *key, size_t key_len);

/* Does one step of merging or hole punching, if any is due. Returns whether it did. */
bool mover_merge_step(struct mover *mover);
/* Whether space has run out, so that demotion must leave the last free pages to the merges.
 * Demotion alone frees no pages. */
bool mover_merge_goes_first(const struct mover *mover);
/* If the merges are far behind, runs merge steps in proportion to `flush_bytes`. Call it before
 * each flush. So writers slow down before runs and garbage pile up. */
void mover_merge_catch_up(struct mover *mover, uint64_t flush_bytes);

/* Does one step of a major merge of the key range `span` (warm/merge.h). Returns false if the merge
 * must wait, or has failed; a failure is already handled. */
bool mover_merge_span(struct mover *mover, struct warm_span *span, bool *ret_is_done);

/* Requests that the next steps merge all runs into one, and return all free pages to the file
 * system. */
void mover_merge_all(struct mover *mover);
/* Returns the state of mover_merge_all: TIERS_PENDING while it runs, then 0 or the error that has
 * ended it. */
[[nodiscard]] int mover_merge_all_status(const struct mover *mover);

#endif
