/* The *items* of the catalog: nodes, their services, health checks, and the sessions that depend on
 * them. Names and ids are compared without regard to ASCII case.
 *
 * An item has the same encoding in a command and in the stored state: one format byte, the numbers
 * as varints, then the strings, tags and metadata, each NUL-terminated. The functions do no I/O,
 * and any thread may call them.
 */
#ifndef TIERKV_STATE_CATALOG_ITEM_H
#define TIERKV_STATE_CATALOG_ITEM_H

#include "state/catalog/shared.h"

#include <stddef.h>
#include <stdint.h>

#define CATALOG_NODE_BYTES_MAX 200 /* Longest name of a node */
#define CATALOG_ID_BYTES_MAX   300
#define CATALOG_ITEM_BYTES_MAX 65536
#define CATALOG_TIME_MS_MAX    (UINT64_C(1) << 42)

/* The kinds of items. A *session check* ties a session to a check or a node. The session ends when
 * the check turns critical, or when the check or the node is removed. */
enum catalog_kind { CATALOG_NODE, CATALOG_SERVICE, CATALOG_CHECK, CATALOG_SESSION_CHECK };
enum catalog_status { CATALOG_PASSING, CATALOG_WARNING, CATALOG_CRITICAL };

enum catalog_flag {
    /* A node that stands for a client, in place of its Consul agent. The node is removed together
     * with its last service or check. */
    CATALOG_OF_AGENT = 1,
    /* Consul's EnableTagOverride of a service. Clients can read it and filter by it; it has no
     * other effect. */
    CATALOG_TAG_OVERRIDE = 2,
    /* Makes a CATALOG_EXPECT condition require that the command has so far affected only the
     * services listed in `tags`: see catalog_txn.h. */
    CATALOG_LIMIT = 4,
    CATALOG_PROBED = 8,       /* A check that the leader runs: see checks/definition.h */
    CATALOG_MEMBER_DOWN = 16, /* The check of a member that is down: see checks/report.h */
};

/* `n` NUL-terminated strings, stored one after the other. */
struct catalog_texts {
    const char *first;
    uint64_t n;
};

/* One item. Fields that its kind does not use are 0 or empty. A string may be NULL, except in a
 * copied or decoded item. */
struct catalog_item {
    uint64_t kind; /* enum catalog_kind */
    const char *node;
    /* The id of a service or check, unique on its node. For a node: its UUID. For a session check:
     * the id of its check, or empty. */
    const char *id;
    const char *name;
    const char *address;
    const char *details; /* A JSON object that this module does not interpret, or empty */
    struct catalog_texts tags;
    struct catalog_texts meta; /* Metadata, as alternating names and values */
    uint64_t flags;            /* enum catalog_flag */
    uint64_t port, weight_passing, weight_warning;

    /* The next fields apply only to checks. */
    /* Id of the checked service. If empty, the check applies to all services of its node. */
    const char *service;
    const char *type, *notes, *output;
    uint64_t status; /* enum catalog_status */
    /* The check turns critical after this time without a heartbeat; 0 means never. */
    uint64_t ttl_ms;
    /* The service is removed after the check has been critical this long; 0 means never. */
    uint64_t deregister_ms;

    /* For a check: the lease that serves as its timer, or 0. For a session check: its session. */
    uint64_t lease;
    uint64_t created, modified; /* Revisions of the creation and of the last visible change */
};

const char *catalog_text_next(const char *text);
bool catalog_has_tag(const struct catalog_item *service, const char *tag);

size_t catalog_item_size(const struct catalog_item *item);
/* Encodes the item into `ret_bytes`. Writes exactly catalog_item_size() bytes. */
void catalog_item_encode(const struct catalog_item *item, void *ret_bytes);
/* Decodes an item, whose strings then point into `bytes`. Returns false if the bytes are not a
 * valid item. */
bool catalog_item_decode(const void *bytes, size_t n, struct catalog_item *ret_item);
/* Whether two items look the same to clients. Revisions and the lease are ignored. */
bool catalog_item_equal(const struct catalog_item *a, const struct catalog_item *b);

/* Returns an immutable copy, which the caller releases with catalog_shared_release(). Returns NULL if memory
 * runs out. */
const struct catalog_item *catalog_item_copy(const struct catalog_item *item);
/* Returns the encoded bytes of a result of catalog_item_copy. */
const void *catalog_item_bytes(const struct catalog_item *item, size_t *ret_n);

/* catalog_uuid derives a node's UUID from a number. For a member of the cluster, the number is its
 * Raft id. */
#define CATALOG_UUID_BYTES 37
void catalog_uuid(uint64_t number, char ret_text[static CATALOG_UUID_BYTES]);

/* The timers of checks are leases whose ids all begin with the same 24 bits. Lists of leases omit
 * these timers. */
#define CATALOG_TIMER_FIRST UINT64_C(0xc4ec4b0000000000)
#define CATALOG_TIMERS      (UINT64_C(1) << 40)

static inline bool catalog_is_timer(uint64_t lease)
{
    return lease >= CATALOG_TIMER_FIRST && lease < CATALOG_TIMER_FIRST + CATALOG_TIMERS;
}

#endif
