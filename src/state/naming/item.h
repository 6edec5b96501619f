/* What the naming service knows: nodes, their services, health checks, and the sessions that depend
 * on them. Names and ids are equal whatever the case of their ASCII letters.
 *
 * An item has the same bytes in a command and in the stored state: one byte for the format, the
 * numbers as varints, then the texts, tags and metadata, each with a NUL. Pure except for memory; any
 * thread. */
#ifndef TIERKV_STATE_NAMING_ITEM_H
#define TIERKV_STATE_NAMING_ITEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NAMING_NODE_BYTES_MAX 200 /* Of its name */
#define NAMING_ID_BYTES_MAX   300
#define NAMING_ITEM_BYTES_MAX 65536
#define NAMING_TIME_MS_MAX    (UINT64_C(1) << 42)

/* A session check ends a session when its check turns critical, or when its check or its node goes. */
enum naming_kind { NAMING_NODE, NAMING_SERVICE, NAMING_CHECK, NAMING_SESSION_CHECK };
enum naming_status { NAMING_PASSING, NAMING_WARNING, NAMING_CRITICAL };

enum naming_flag {
    NAMING_OF_AGENT = 1,     /* A node that stands for a client. It goes with the last item on it */
    NAMING_TAG_OVERRIDE = 2, /* Of a service; only kept for clients */
    NAMING_LIMIT = 4,        /* Only in a step: see NAMING_EXPECT */
    NAMING_PROBED = 8,       /* A check that the leader runs: see checks/definition.h */
    NAMING_MEMBER_DOWN = 16, /* The check of a member that is down: see checks/report.h */
};

/* Texts one after the other, each with its NUL. */
struct naming_texts {
    const char *first;
    uint64_t n;
};

/* Members that a kind does not use are 0 or empty. A text may be NULL until the item is copied. */
struct naming_item {
    uint64_t kind; /* enum naming_kind */
    const char *node;
    const char
        *id; /* Unique on its node. A node has its UUID here, a session check its check, if any */
    const char *name;
    const char *address;
    const char *details; /* A JSON object that means nothing here, or empty */
    struct naming_texts tags;
    struct naming_texts meta; /* Name, value, name, value … */
    uint64_t flags;           /* enum naming_flag */
    uint64_t port, weight_passing, weight_warning;

    /* Of a check */
    const char *service; /* Its id. Empty: the check counts for all services of its node */
    const char *type, *notes, *output;
    uint64_t status;        /* enum naming_status */
    uint64_t ttl_ms;        /* Without a heartbeat for this time it turns critical; 0: never */
    uint64_t deregister_ms; /* If it is critical for this time, its service goes; 0: never */

    uint64_t lease;             /* The timer of a check, or 0. The session of a session check */
    uint64_t created, modified; /* Revisions */
};

const char *naming_text_next(const char *text);
bool naming_has_tag(const struct naming_item *service, const char *tag);

size_t naming_item_size(const struct naming_item *item);
/* Writes exactly naming_item_size() bytes. */
void naming_item_encode(const struct naming_item *item, void *ret_bytes);
/* False: the bytes are no valid item. The texts point into the bytes. */
bool naming_item_decode(const void *bytes, size_t n, struct naming_item *ret_item);
/* Whether clients see no difference. Revisions and the lease do not count. */
bool naming_item_equal(const struct naming_item *a, const struct naming_item *b);

/* A copy that never changes, with one reference. NULL: out of memory. */
const struct naming_item *naming_item_copy(const struct naming_item *item);
/* For such copies, or NULL. */
const struct naming_item *naming_item_retain(const struct naming_item *item);
void naming_item_release(const struct naming_item *item);
/* The encoded form of a copy. */
const void *naming_item_bytes(const struct naming_item *item, size_t *ret_n);

/* Makes a node's UUID of a number. That of a member of the cluster is its Raft id. */
#define NAMING_UUID_BYTES 37
void naming_uuid(uint64_t number, char ret_text[static NAMING_UUID_BYTES]);

/* Timers of checks are leases whose ids begin with the same 24 bits. Lists of leases leave them out. */
#define NAMING_TIMER_FIRST UINT64_C(0xc4ec4b0000000000)
#define NAMING_TIMERS      (UINT64_C(1) << 40)

static inline bool naming_is_timer(uint64_t lease)
{
    return lease >= NAMING_TIMER_FIRST && lease < NAMING_TIMER_FIRST + NAMING_TIMERS;
}

#endif
