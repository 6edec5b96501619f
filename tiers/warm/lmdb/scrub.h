/* Verifies LMDB's file while it is in use, in steps. warm_check does this at once when a small file
 * is opened; the scrubber also checks values.
 *
 * A pass goes through all trees in key order. It makes sure that:
 *
 * - each page has the kind that its parent expects, and its nodes fill exactly their room;
 * - keys are in order, and lie between those that lead to them;
 * - lists of free pages are in order;
 * - each block, item and row passes its check, and each inline value fits its digest;
 * - the row of the dictionaries passes its check. If not, the next commit writes it again from
 *   memory.
 *
 * A pass also computes a *running sum*, a checksum over the rows. If the final sum differs from the
 * stored one (warm_totals.sum in warm/runs.h), keys are lost. A commit that changes rows which the
 * pass has already seen corrects the running sum.
 *
 * Pages are read without LMDB and, where the file system allows it, without the page cache. So the
 * scrubber sees the bytes on the disk, and cached pages stay cached. The scrubber does not notice a
 * page that is both free and in use. It notices only the damage to the trees once LMDB reuses that
 * page.
 *
 * Runs on the mover (the background thread that writes the index), between two write transactions.
 * No other thread changes the file, so the scrubber needs no snapshot.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_LMDB_SCRUB_H
#define TIERS_WARM_LMDB_SCRUB_H

#include "tiers/repair.h"
#include "warm/table.h"
#include "warm/warm.h"

struct warm_scrub;

/* The result of one step. */
struct warm_scrub_piece {
    uint64_t bytes_read;
    /* Number of values stored in this file that do not match their stored hash. */
    uint64_t values_damaged;
    uint64_t values_hidden;    /* Damaged values that a newer run has replaced. They do no harm */
    uint64_t damaged_revision; /* Revision of the first damaged value that is not replaced */
    bool index_damaged;        /* A damaged block or item was tolerated: see warm_scrub_tolerate */
    bool dictionaries_damaged;
};

/* Creates the scrubber. A warm tier has at most one, and must outlive it. Returns 0,
 * TIERS_NO_MEMORY, TIERS_IO or TIERS_ACCESS. */
[[nodiscard]] int warm_scrub_open(struct warm *warm, struct warm_scrub **ret_scrub);
/* Creates a *wiper*, which may exist beside the scrubber. A wiper checks pages and rows, but no
 * values or sums, and zeroes the unused bytes of each page (warm/lmdb/slack.h). Its steps may also
 * return TIERS_NO_SPACE, and can then be retried. */
[[nodiscard]] int warm_scrub_open_wiper(struct warm *warm, struct warm_scrub **ret_scrub);
/* A callback that warm_scrub_step calls for each damaged value whose key is readable. */
typedef void (*warm_scrub_damaged)(void *context, enum tiers_space space, const void *key,
                                   size_t key_len, const struct warm_item *item);
void warm_scrub_observe(struct warm_scrub *scrub, warm_scrub_damaged damaged, void *context);
void warm_scrub_close(struct warm_scrub *scrub); /* NULL is ignored */
/* A callback that receives the user keys which a damaged block or item makes unreadable. Its
 * context is that of warm_scrub_observe. */
typedef void (*warm_scrub_hidden)(void *context, const struct tiers_hidden *hidden);
/* Makes later steps tolerate blocks and items that fail their checksums. warm_scrub_error_text
 * describes the last such damage. `hidden` may be NULL. */
void warm_scrub_tolerate(struct warm_scrub *scrub, warm_scrub_hidden hidden);

/* Checks about `bytes` more, and always sets *ret_piece. Returns 0 if more remains, and
 * TIERS_NOT_FOUND when the pass is complete; the next call then begins another.
 * warm_scrub_error_text explains TIERS_CORRUPT and TIERS_IO. The step may be retried after TIERS_IO
 * and TIERS_NO_MEMORY. */
[[nodiscard]] int warm_scrub_step(struct warm_scrub *scrub, uint64_t bytes,
                                  struct warm_scrub_piece *ret_piece);

/* Returns the description of the last damage or failure, which names the file and any page
 * concerned. For damage, the text ends with the source location of the check that has found it. */
const char *warm_scrub_error_text(const struct warm_scrub *scrub);

/* Whether the current pass has already checked this row, which must exist. The write transaction
 * calls it. */
bool warm_scrub_passed(const struct warm_scrub *scrub, const struct warm_view *view,
                       enum warm_tree tree, const MDB_val *key);
/* Adds to the pass's running sum the changes that a commit has made to rows that are already
 * checked. */
void warm_scrub_adjust(struct warm_scrub *scrub, uint64_t sum);

#endif
