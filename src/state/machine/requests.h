/* A table of the results of recent requests, by their ids. once.h decides what it keeps.
 *
 * The results are in memory and in TIERS_SPACE_SYSTEM: one row for each log entry. Its key is the table's letter and
 * the entry's index, big-endian. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_REQUESTS_H
#define TIERKV_STATE_MACHINE_REQUESTS_H

#include "state/machine/state.h"
#include "state/machine/store.h"

struct saved;
struct saved_row;

/* Begins as zeros. */
struct requests {
    enum store_row letter;
    struct saved **buckets;
    size_t n_buckets, n;
    struct saved_row *oldest, *newest;
    struct saved_row *open; /* Of the entry that is being applied; NULL: it has none yet */
    uint64_t bytes;         /* What the results count; the same on all nodes */
    uint64_t age_ms, mark;  /* The owner's. Stored with each row, and loaded from the newest */
};

/* Reads the rows. 0 or a TIERS_ code, here and below. */
int requests_load(struct requests *requests, struct store *store, enum store_row letter);
void requests_free(struct requests *requests);

/* The first result of that request, or NULL. */
const struct state_result *requests_find(const struct requests *requests, const void *id);
/* Begins the row of an entry, unless it is open. */
int requests_begin(struct requests *requests, uint64_t index);
/* Keeps a copy of the result in the open row. */
int requests_add(struct requests *requests, const void *id, const struct state_result *result);
/* Stores and closes the open row. Releases before cluster version 3 cannot read `n_leading`. */
int requests_end(struct requests *requests, struct store *store, bool with_leading);

struct requests_oldest {
    uint64_t index, age_ms;
    size_t n;
};
/* False: there is no row but the newest, which always stays. */
bool requests_oldest(const struct requests *requests, struct requests_oldest *ret_oldest);
/* Removes that row. `ret_ids` has room for its ids, or is NULL. */
int requests_remove(struct requests *requests, struct store *store, void *ret_ids);

#endif
