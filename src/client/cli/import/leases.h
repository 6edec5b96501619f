/* Leases of the source. Each gets one in the target with the same id and time, so that its owner can renew it there
 * after the move. The copy is renewed as long as the source has the lease.
 *
 * SOURCE_AGAIN: either side does not answer. SOURCE_ANEW: the target has lost a lease, and so its keys. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_LEASES_H
#define TIERKV_CLIENT_CLI_IMPORT_LEASES_H

#include "client/cli/import/crew.h"

struct lease {
    uint64_t id;
    uint64_t seconds; /* 0: it is over */
    uint64_t due_ms;  /* When it is renewed */
    uint64_t granted; /* The `round` in which this run has made it; 0: it was there */
};

/* Begins as zeros but for the first six. It owns the crew. */
struct leases {
    struct crew *crew; /* NULL: the source has no leases */
    struct source *source;
    enum side from, to;
    bool is_dry;              /* Nothing is granted or renewed */
    const bool *never_expire; /* In the target, so nothing is renewed */
    uint64_t round;           /* Counts the scans of the target */
    struct lease *list;       /* By id */
    size_t n, capacity;
    uint64_t due_ms;  /* Of the first */
    uint64_t *listed; /* In order: what the source had when it was last asked */
    size_t n_listed;
    uint64_t list_ms; /* When it is asked again */
    bool is_hidden;   /* The source refuses the list */
};

enum lease_finding {
    LEASE_OVER, /* The source has it no longer, and its keys neither */
    LEASE_NEW,  /* The target lacked it, and so its keys, whatever its last scan shows */
    LEASE_KEPT,
};

/* Makes sure that the target has these leases, unless they are over. Sorts `ids`, which may repeat. */
enum source_status leases_take(struct leases *leases, uint64_t *ids, size_t n);
/* What leases_take() has found. */
enum lease_finding leases_find(const struct leases *leases, uint64_t id);
/* Does what is due: it renews leases, and without a prefix it takes all that the source has, also those without keys.
 * `is_last`: it asks the source in any case. */
enum source_status leases_tend(struct leases *leases, bool is_last);
/* Whether the source has the lease. */
enum source_status leases_ask(struct leases *leases, uint64_t id, bool *ret_lives);
void leases_close(struct leases *leases);

#endif
