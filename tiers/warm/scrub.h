/* Verifies LMDB's file while it is in use, in steps. warm_check does this at once when a small file
 * is opened; the scrubber also checks values.
 *
 * A pass goes through all trees in key order. It makes sure that:
 *
 * - each page has the kind that its parent expects, and its nodes fill exactly their room;
 * - keys are in order, and lie between those that lead to them;
 * - lists of free pages are in order;
 * - each block, item and row passes its check, and each inline value fits its digest;
 * - the row of the dictionaries passes its check. If not, the next commit writes it again from memory.
 *
 * At its end everything must add up to the sum of warm/runs.h; otherwise keys are lost. Each
 * commit adds its changes to the part that the pass has already seen.
 *
 * Pages are read without LMDB and, where the file system allows it, without the page cache. So the
 * scrubber sees the bytes on the disk, and cached pages stay cached. It does not notice a free page
 * that is also in use; it does notice the later damage to the trees.
 *
 * Runs on the mover thread between two write transactions. Nobody else changes the file, so that it
 * needs no snapshot.
 */
#ifndef TIERS_WARM_SCRUB_H
#define TIERS_WARM_SCRUB_H

#include "tiers/repair.h"
#include "warm/table.h"
#include "warm/warm.h"

struct warm_scrub;

/* The result of one step. */
struct warm_scrub_piece {
    uint64_t bytes_read;
    uint64_t values_damaged;   /* Inline values that do not fit their digest. */
    uint64_t values_hidden;    /* Those of them that a newer run replaces. They do no harm */
    uint64_t damaged_revision; /* Revision of the first of the others */
    bool index_damaged;        /* See warm_scrub_endure */
    bool dictionaries_damaged;
};

/* A warm tier has at most one scrubber, and must outlive it. 0, TIERS_NO_MEMORY, TIERS_IO,
 * TIERS_ACCESS. */
int warm_scrub_open(struct warm *warm, struct warm_scrub **ret_scrub);
/* The same for a *wiper*, which may work beside the scrubber. It checks the pages and rows, but no values or sums, and
 * writes zeros over their slack (warm/slack.h). Its steps may also return TIERS_NO_SPACE: call it again. */
int warm_scrub_open_wiper(struct warm *warm, struct warm_scrub **ret_scrub);
/* `damaged` gets each damaged value whose key is readable, inside warm_scrub_step. */
typedef void (*warm_scrub_damaged)(void *context, enum tiers_space space, const void *key,
                                   size_t key_len, const struct warm_item *item);
void warm_scrub_observe(struct warm_scrub *scrub, warm_scrub_damaged damaged, void *context);
void warm_scrub_close(struct warm_scrub *scrub); /* NULL is ignored */
/* From now on blocks and their items that fail a check are no error. warm_scrub_error_text names the last one.
 * `hidden` gets the user keys of each, with the context of warm_scrub_observe. It may be NULL. */
typedef void (*warm_scrub_hidden)(void *context, const struct tiers_hidden *hidden);
void warm_scrub_endure(struct warm_scrub *scrub, warm_scrub_hidden hidden);

/* Checks about `bytes` more. 0: there is more. TIERS_NOT_FOUND: the pass is complete, and the next
 * call begins another. TIERS_CORRUPT, TIERS_IO: see warm_scrub_error_text.
 * After TIERS_IO and TIERS_NO_MEMORY it may be called again. Sets *ret_piece in all cases. */
int warm_scrub_step(struct warm_scrub *scrub, uint64_t bytes, struct warm_scrub_piece *ret_piece);

/* One sentence that names the file and the page. */
const char *warm_scrub_error_text(const struct warm_scrub *scrub);

/* For the write transaction. warm_scrub_passed: whether the pass has already seen a row, which exists.
 * warm_scrub_adjust: adds the changes of a commit to the sum of those rows. */
bool warm_scrub_passed(const struct warm_scrub *scrub, const struct warm_view *view,
                       enum warm_tree tree, const MDB_val *key);
void warm_scrub_adjust(struct warm_scrub *scrub, uint64_t sum);

#endif
