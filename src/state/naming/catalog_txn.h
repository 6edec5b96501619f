/* The rules of the naming service: what registrations, heartbeats and timers do to a catalog.
 *
 * The steps of one command change a transaction. If one is refused, the caller drops the transaction; otherwise it
 * stores the changes. Every service and check has its node, every check its service, and every session check
 * its check, which is not critical.
 *
 * A check has at most one timer:
 *
 *   status              timer           when it runs out
 *   passing, warning    ttl_ms          the check turns critical
 *   critical            deregister_ms   the service goes
 *
 * Each change of the status makes a new timer. So whoever can renew a timer knows the present status,
 * and a heartbeat needs no command. Pure except for memory. */
#ifndef TIERKV_STATE_NAMING_CATALOG_TXN_H
#define TIERKV_STATE_NAMING_CATALOG_TXN_H

#include "state/naming/catalog.h"

#define NAMING_BYTES_MAX    (UINT64_C(128) << 20) /* Of a catalog */
#define NAMING_CHECKS_MAX   256                   /* Of one service, and of a node itself */
#define NAMING_MEMBER_CHECK "serfHealth"

/* What a step does with its item. The numbers stand in the log. */
enum naming_verb {
    NAMING_SET = 1,    /* Adds or replaces it */
    NAMING_ADD = 2,    /* Adds it, unless it is there */
    NAMING_DEFINE = 3, /* As NAMING_SET, but a check that is there keeps its status and output */
    NAMING_REPORT = 4, /* A heartbeat: gives a check this status and output */
    /* Is refused unless it is there. With NAMING_LIMIT: unless `tags` lists all services that the steps before
     * it concern (reach.h) */
    NAMING_EXPECT = 5,
    NAMING_REMOVE = 6, /* Removes it, with all that depends on it */
    NAMING_TRIM =
        7, /* Removes the service's TTL and probed checks, except those that `tags` lists */
    /* From cluster version 2 on */
    NAMING_PROBE =
        8, /* As NAMING_DEFINE, for a check whose status the leader sets. With other details it loses its output */
    NAMING_RESULT =
        9, /* Gives such a check this status and output, if it is there and has this `modified` */
};

/* Results of commands keep these numbers. */
enum naming_refusal {
    NAMING_ACCEPTED,
    NAMING_INVALID,
    NAMING_NO_NODE,
    NAMING_NO_SERVICE,
    NAMING_NO_CHECK,
    NAMING_NO_TTL,
    NAMING_IS_CRITICAL,
    NAMING_TOO_MANY_CHECKS,
    NAMING_FULL,
    NAMING_BEYOND_LIMIT,
};

/* `before` is NULL for a new item, and `after` for one that goes. If a session check goes, its session ends. */
struct naming_change {
    const struct naming_item *before, *after;
};

struct catalog_txn {
    /* Set by the caller. The rest begins as zeros */
    struct naming_catalog catalog;        /* The transaction's own copy */
    const struct naming_catalog *members; /* Sessions may name these nodes, too */
    uint64_t revision;                    /* For items that change */
    uint64_t (*timer_new)(void *context); /* The id for a lease; 0: failed */
    void *context;
    size_t changes_max; /* More make the transaction fail; 0: no limit */

    struct naming_change *changes; /* In their order */
    size_t n_changes, capacity;
    bool failed; /* No memory, no timer or too many changes: the transaction may only be freed */
    bool is_too_large;
};

/* The item is from naming_item_decode(). If a session check's node lacks the check, the node that the session check's
 * `address` names may have it. */
enum naming_refusal catalog_txn_step(struct catalog_txn *txn, enum naming_verb verb,
                                     const struct naming_item *item);
/* A timer has run out, or a session has ended. */
void catalog_txn_lease_ended(struct catalog_txn *txn, uint64_t lease);
/* After the last step. */
void catalog_txn_end(struct catalog_txn *txn);
void catalog_txn_free(struct catalog_txn *txn);

/* How long the check's timer runs; 0: it needs none. */
uint64_t naming_timer_ms(const struct naming_item *check);
/* Whether clients can see the change. Only such changes need the transaction's revision. */
bool naming_change_shows(const struct naming_change *change);

#endif
