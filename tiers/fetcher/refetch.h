/* Refetching: after a start, brings the cold values of the keys in use back into memory. The engine
 * has listed these keys before it ended (in_use_file.h).
 *
 * Only the fetcher thread calls these functions, unless marked otherwise.
 */
#ifndef TIERS_FETCHER_REFETCH_H
#define TIERS_FETCHER_REFETCH_H

#include "tiers/tiers.h"

struct in_use_reader;
struct refetch;
struct warm_read;

/* Opens the list in `directory`. Without a usable list there is nothing to do. Returns NULL if out
 * of memory. */
struct refetch *refetch_new(struct tiers *tiers, const char *directory);
/* Frees `refetch`, which may be NULL. */
void refetch_free(struct refetch *refetch);

/* Looks further keys of the list up in the index, which needs no cold disk. Returns true if it has
 * more to do at once. */
bool refetch_look_up_step(struct refetch *refetch, struct warm_read *read);
/* Whether refetch_read_step has values to read now. */
bool refetch_read_is_due(const struct refetch *refetch);

struct refetch_outcome {
    uint64_t keys;    /* How many values have returned */
    uint64_t disk_ms; /* How long the cold disk took */
};

/* Reads the next values with one seek, and blocks on the cold disk. Call it only after
 * refetch_read_is_due has returned true. */
struct refetch_outcome refetch_read_step(struct refetch *refetch, struct warm_read *read);

/* Opens a reader of the keys that may not have come back yet. *ret_rest is NULL if there are none.
 * Returns false on failure. */
bool refetch_rest_open(const struct refetch *refetch, struct in_use_reader **ret_rest);
/* Whether the hot tier knows this user key, so that its read needs no disk. Any thread. */
bool refetch_is_in_memory(struct tiers *tiers, struct tiers_key key);

#endif
