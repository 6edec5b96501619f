/* Transactions on the catalog of services: the effects of registrations, heartbeats and timers.
 *
 * All steps of one command run in one transaction. If a step is refused, the caller discards the
 * transaction; otherwise it stores the changes. References stay intact: the node, service or check
 * that an item names always exists. No session depends on a critical check.
 *
 * A check has at most one timer, which is a lease:
 *
 *   status              timer           when it expires
 *   passing, warning    ttl_ms          the check turns critical
 *   critical            deregister_ms   the service is removed
 *
 * Each change of the status creates a new timer. So a successful renewal of a timer proves that the
 * status is unchanged, and such a heartbeat needs no log entry. The functions do no I/O.
 */
#ifndef TIERKV_STATE_CATALOG_CATALOG_TXN_H
#define TIERKV_STATE_CATALOG_CATALOG_TXN_H

#include "state/catalog/catalog.h"

#define CATALOG_BYTES_MAX     (UINT64_C(128) << 20) /* Limit on the size of a catalog */
#define CATALOG_DNS_BYTES_MAX (UINT64_C(256) << 20) /* Limit on the charge for its DNS index */
#define CATALOG_CHECKS_MAX    256 /* Limit on the checks of one service, and on a node's own checks */
#define CATALOG_MEMBER_CHECK  "serfHealth"

/* What a step does with its item. The numbers are stored in the log, so they must not change. */
enum catalog_verb {
    CATALOG_SET = 1,    /* Adds or replaces the item */
    CATALOG_ADD = 2,    /* Adds the item, unless it exists */
    CATALOG_DEFINE = 3, /* Like CATALOG_SET, but an existing check keeps its status and output */
    CATALOG_REPORT = 4, /* A heartbeat: gives a check this status and output */
    /* A condition: refuses the command unless the item exists. With the flag CATALOG_LIMIT it
     * instead requires that `tags` lists all services that the earlier steps affect
     * (affected_services.h). */
    CATALOG_EXPECT = 5,
    CATALOG_REMOVE = 6, /* Removes the item, and all items that depend on it */
    /* Removes those checks of the service that have a TTL or that the leader runs itself, except
     * the checks whose ids are in the item's `tags`. */
    CATALOG_TRIM = 7,
    /* The verbs below need cluster version 2. */
    /* Like CATALOG_DEFINE, for a health check that the leader runs itself. If the check's definition
     * (the item's `details`) changes, its output text is cleared. */
    CATALOG_PROBE = 8,
    /* Stores the status and output of a health check that the leader has run. Does nothing if the
     * check was removed meanwhile, or its `modified` revision differs from the item's.
     * For a check with a TTL, stores only the output, if catalog_note_applies(). */
    CATALOG_RESULT = 9,
};

/* Why a step was refused. The numbers are stored in saved results, so they must not change. */
enum catalog_refusal {
    CATALOG_ACCEPTED,
    CATALOG_INVALID,
    CATALOG_NO_NODE,
    CATALOG_NO_SERVICE,
    CATALOG_NO_CHECK,
    CATALOG_NO_TTL,
    CATALOG_IS_CRITICAL,
    CATALOG_TOO_MANY_CHECKS,
    CATALOG_FULL,
    CATALOG_BEYOND_LIMIT,
};

/* One changed item. `before` is NULL for a new item, and `after` is NULL for a removed one.
 * Removing an item that ties a session to a check or node (CATALOG_SESSION_CHECK) ends that session.
 */
struct catalog_change {
    const struct catalog_item *before, *after;
};

struct catalog_txn {
    /* The caller sets the fields up to changes_max, and zeroes the rest. */
    struct catalog catalog; /* The transaction's own copy */
    /* The cluster's members as nodes; sessions may name them. */
    const struct catalog *members;
    uint64_t revision;                    /* The revision that changed items get */
    uint64_t (*timer_new)(void *context); /* Returns an unused lease id, or 0 on failure */
    void *context;
    bool limits_dns;     /* CATALOG_DNS_BYTES_MAX applies */
    bool renews_outputs; /* A check's output may change without its status */
    size_t changes_max;  /* The transaction fails beyond this many changes; 0 means no limit */

    struct catalog_change *changes; /* The changes so far, in order */
    size_t n_changes, capacity;
    /* Memory ran out, timer_new failed, or changes_max was exceeded. The transaction may only be
     * freed. */
    bool failed;
    bool is_too_large;
};

/* Runs one step. `item` must come from catalog_item_decode().
 *
 * An item may tie a session to a health check on a node. If that node is a cluster member without
 * such a check, the check is also looked up on the node named in item->address.
 */
enum catalog_refusal catalog_txn_step(struct catalog_txn *txn, enum catalog_verb verb,
                                      const struct catalog_item *item);
/* Updates the catalog after a lease has ended, which is either a check's timer or a session. */
void catalog_txn_lease_ended(struct catalog_txn *txn, uint64_t lease);
/* Removes the catalog nodes that were created automatically (CATALOG_OF_AGENT), if they have lost
 * their last service, check or session. Call it after the last step. */
void catalog_txn_end(struct catalog_txn *txn);
void catalog_txn_free(struct catalog_txn *txn);

/* Returns the duration of the check's timer, or 0 if it needs no timer. */
uint64_t catalog_timer_ms(const struct catalog_item *check);
/* Whether `note` has a new output for this TTL check, which has the note's `created` and `status`.
 * `check` may be NULL. */
bool catalog_note_applies(const struct catalog_item *check, const struct catalog_item *note);
/* Whether clients can see the change. Only such changes need the transaction's revision. */
bool catalog_change_shows(const struct catalog_change *change);

#endif
