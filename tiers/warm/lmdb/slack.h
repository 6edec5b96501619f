/* *Slack* is the part of a used page that holds no row. LMDB uses its buffers again without
 * clearing them. So the slack of any page may hold rows of any other page, however long ago they
 * were deleted.
 *
 * To be rid of deleted rows: call warm_slack_begin, then make a pass of warm_scrub_open_wiper, then
 * wipe the free pages (warm/lmdb/holes.h). Call these functions on the mover (the background thread that
 * writes the index), between two write transactions.
 */
#ifndef TIERS_WARM_LMDB_SLACK_H
#define TIERS_WARM_LMDB_SLACK_H

#include "warm/warm.h"

/* Clears LMDB's buffers, and cuts off the pages that failed transactions have left at the end of
 * the file. The errors are those of warm_write_commit. */
[[nodiscard]] int warm_slack_begin(struct warm *warm);

struct warm_pages;
/* Zeroes the slack of a branch or leaf page that has passed its checks. Touches no other byte, so
 * readers may use the page meanwhile. Returns 0, TIERS_NO_SPACE, TIERS_NO_MEMORY, or TIERS_IO with
 * an error text. */
[[nodiscard]] int warm_page_wipe(struct warm_pages *pages, const unsigned char *page);
/* Works like warm_page_wipe, for the bytes after a row of `data_len` bytes. `run` is a buffer with
 * the row's overflow pages. */
[[nodiscard]] int warm_overflow_wipe(struct warm_pages *pages, const unsigned char *run,
                                     size_t data_len);

#endif
