/* The fetcher: a thread that brings values up before a reader asks for them, and saves the heat.
 *
 * It reads the keys of received hints (hints.h), the cold values that must stay warm (keep_warm.h), and
 * any cold values while the warm tier has much room (fill.h).
 * It is a reader, and leaves all writes to the tiers to the mover. So its waits for the cold disk delay
 * no flush. */
#ifndef TIERS_FETCHER_FETCHER_H
#define TIERS_FETCHER_FETCHER_H

#include "tiers/tiers.h"

/* The longest sleep. */
#define FETCHER_IDLE_MS 1000

struct fetcher;

/* `warm_dir` is copied. 0, TIERS_NO_MEMORY, or an error of warm_read_open. */
int fetcher_open(struct tiers *tiers, const char *warm_dir, struct fetcher **ret_fetcher);
int fetcher_start(struct fetcher *fetcher);
/* Stops the thread if it runs, and saves the heat. Call it before the mover closes. */
void fetcher_stop(struct fetcher *fetcher);
/* After fetcher_stop. */
void fetcher_close(struct fetcher *fetcher);

/* Any thread. */
void fetcher_wake(struct fetcher *fetcher);
/* Any thread. Fills in the figures of hints and of the values that must stay warm. */
void fetcher_stats(const struct fetcher *fetcher, struct tiers_stats *stats);

/* Its thread, or a test without one. Does one step, and returns the milliseconds until the next. */
uint64_t fetcher_step(struct fetcher *fetcher);

#endif
