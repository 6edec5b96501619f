/* *Slack* is the part of a used page that holds no row. LMDB uses its buffers again without clearing them. So
 * the slack of any page may hold rows of any other page, however long ago they were deleted.
 *
 * To be rid of deleted rows: call warm_slack_begin, then make a pass of warm_scrub_open_wiper, then wipe the
 * free pages (warm/holes.h). Mover thread, between two write transactions. */
#ifndef TIERS_WARM_SLACK_H
#define TIERS_WARM_SLACK_H

#include "warm/warm.h"

/* Clears LMDB's buffers, and cuts off the pages that failed transactions have left behind the last one.
 * TIERS_VERSION: this is no LMDB 0.9. Other errors as for warm_write_commit. */
int warm_slack_begin(struct warm *warm);

/* For the wiper. They write zeros over the slack of a page that has passed its checks, and touch no other byte. So
 * readers may use the page meanwhile. `run` has the overflow pages that `data_len` needs. 0, TIERS_NO_SPACE, or
 * TIERS_IO with a sentence. */
struct warm_pages;
int warm_page_wipe(struct warm_pages *pages, const unsigned char *page);
int warm_overflow_wipe(struct warm_pages *pages, const unsigned char *run, size_t data_len);

#endif
