/* The fetcher is a thread that prefetches values into the faster tiers before a client asks for
 * them. It also saves what a restart needs for that: the access statistics, the "heat", and the
 * list of keys in use (in_use_save.h).
 *
 * It reads the keys that are in use on other nodes (hints.h) or were in use before the start
 * (refetch.h), and the cold values that must stay warm (keep_warm.h). While the warm tier has much room, it reads other cold values too (fill.h).
 *
 * The fetcher leaves all writes to the warm and cold tiers to another thread, the mover. So the
 * fetcher's waits for the cold disk delay no flush.
 */
#ifndef TIERS_FETCHER_FETCHER_H
#define TIERS_FETCHER_FETCHER_H

#include "tiers/tiers.h"

/* How long the thread sleeps when it has no work. */
#define FETCHER_IDLE_MS 1000

struct fetcher;

/* Creates the fetcher without starting its thread. Copies `warm_dir`. Returns 0, TIERS_NO_MEMORY,
 * or an error of warm_read_open. */
[[nodiscard]] int fetcher_open(struct tiers *tiers, const char *warm_dir,
                               struct fetcher **ret_fetcher);
/* Starts the thread, and lets readers read ahead (read_ahead.h). */
[[nodiscard]] int fetcher_start(struct fetcher *fetcher);
/* Stops the thread if it runs, and saves the heat and the list of keys in use. Call it before the
 * mover closes. */
void fetcher_stop(struct fetcher *fetcher);
/* Frees the fetcher. Call fetcher_stop first. */
void fetcher_close(struct fetcher *fetcher);

/* Wakes the fetcher thread. Any thread may call it. */
void fetcher_wake(struct fetcher *fetcher);
/* Fills in the statistics about hints and keep-warm values. Any thread may call it. */
void fetcher_stats(const struct fetcher *fetcher, struct tiers_stats *stats);

/* Does one step of the fetcher's work, and returns the milliseconds until the next step. Only the
 * fetcher thread calls it, or a test that has not started the thread. */
uint64_t fetcher_step(struct fetcher *fetcher);

#endif
