/* A command with a request id is carried out once, although clients repeat requests and Raft may commit a command
 * twice. A repetition gets the first result, or STATE_FORGOTTEN if that is gone. There are two kinds of ids:
 *
 *   made by            kept                                         when the table is full
 *   a client           for ONCE_AGE_MS                              The oldest results go, and their fingerprints
 *                                                                   stay. With ONCE_FORGOTTEN_MAX of those, new ids
 *                                                                   get STATE_TOO_MANY_IDS
 *   a forwarding node  as long, in a table of their own             The oldest go. An id names a log index from before
 *                                                                   its first try. If later rows went, it is forgotten
 *
 * Age is the sum of the times that leaders have measured with their monotonic clocks: see command/request.h. It never
 * runs faster than real time.
 *
 * Before cluster version 3 all ids are in the first table and leave no fingerprints, and age follows the proposers'
 * wall clocks. Functions return 0 or a TIERS_ code. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_ONCE_H
#define TIERKV_STATE_MACHINE_ONCE_H

#include "state/command/codec.h"
#include "state/machine/forgotten.h"
#include "state/machine/requests.h"

/* All nodes must forget the same: other numbers need another cluster version. */
#define ONCE_AGE_MS              300000u
#define ONCE_CLIENTS_BYTES_MAX   (32u << 20)
#define ONCE_FORWARDED_BYTES_MAX (16u << 20)
#define ONCE_FORGOTTEN_MAX       8000000u

/* Begins as zeros. */
struct once {
    struct requests clients;   /* Its age is that of all. Its mark is the latest wall clock */
    struct requests forwarded; /* Its mark is the index of the last removed row */
    struct forgotten forgotten;
    uint64_t clients_bytes_max, forwarded_bytes_max, forgotten_max;
    bool is_strict; /* The owner sets it from cluster version 3 on */
};

int once_load(struct once *once, struct store *store);
void once_free(struct once *once);

/* For a command with an id, in the entry of that index. *ret_is_new: it is to be carried out. Otherwise
 * *ret_result is its result, which fits its operations; the revision is that of `store` unless it was saved. */
int once_check(struct once *once, const struct store *store, uint64_t index,
               const struct command_view *command, struct state_result *ret_result,
               bool *ret_is_new);
/* Whether a command with an id would get a saved result, or has left a fingerprint. */
bool once_has(struct once *once, const struct command_view *command);
/* Keeps a copy of the result of a new command. */
int once_save(struct once *once, uint64_t index, const struct command_view *command,
              const struct state_result *result);
/* Ends an entry: stores its results and forgets old ones. */
int once_end(struct once *once, struct store *store, uint64_t index);

#endif
