/* Reads ahead in a cold folder that a client reads key by key. A *folder* is a key up to its last
 * slash.
 *
 * Demotion writes in key order, so the values of a folder lie together, in a few places. A read of
 * one of them is therefore *widened* to its *neighbours*: the values of its folder that lie close
 * to it on the disk. That takes some transfer time, but never a further seek. The neighbours wait
 * on a shelf (ahead_shelf.h), and a budget limits the waste (ahead_budget.h).
 *
 * A value from the shelf counts as a cold read, when it is taken. So placement sees the same reads
 * as without reading ahead.
 *
 * Any thread may call these functions.
 */
#ifndef TIERS_FETCHER_READ_AHEAD_H
#define TIERS_FETCHER_READ_AHEAD_H

#include "reader/pool.h"

struct read_ahead;

/* A client's read of a user key whose value is cold. */
struct read_ahead_wish {
    struct tiers_key key;
    const struct warm_item *item;
    uint64_t now_ms;
};

/* Returns 0, or an error of reader_pool_open. */
[[nodiscard]] int read_ahead_open(struct tiers *tiers, struct read_ahead **ret_ahead);
/* Frees `ahead`, which may be NULL. Close all readers first. */
void read_ahead_close(struct read_ahead *ahead);

/* Notes the read, and returns its value if that was read ahead. Otherwise returns NULL, and
 * *ret_widens says whether the caller should use read_ahead_fetch. Never waits for a disk. */
struct tiers_record *read_ahead_take(struct read_ahead *ahead, const struct read_ahead_wish *wish,
                                     bool *ret_widens);

/* Reads the value together with its neighbours, and waits for both disks. `snapshot` must not be
 * open. Returns NULL if that is not worth it, or fails. The caller then reads the value alone. */
struct tiers_record *read_ahead_fetch(struct read_ahead *ahead, const struct read_ahead_wish *wish,
                                      struct warm_read *snapshot);
/* The threads on which callers that must not wait run read_ahead_fetch. No other job waits for
 * them, so a slow cold disk delays only the reads that need it. */
struct reader_pool *read_ahead_pool(const struct read_ahead *ahead);

/* Frees the values that nobody has taken in time. Call it about once a second. */
void read_ahead_expire(struct read_ahead *ahead, uint64_t now_ms);

#endif
