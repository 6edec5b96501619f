/* The operations of the store, the same in every API. They go to the node and by the API that the
 * client has chosen. All that they learn goes to the chronicle. */
#ifndef TIERKV_TESTS_DISTURBANCE_STORE_H
#define TIERKV_TESTS_DISTURBANCE_STORE_H

#include "chaos/chronicle.h"
#include "chaos/client.h"

#define ENTRIES_MAX 8

enum outcome {
    OUTCOME_DONE,
    OUTCOME_REFUSED, /* A condition does not hold, or the lease is over */
    OUTCOME_NOT_APPLIED,
    OUTCOME_UNKNOWN,
};

struct query {
    const char *key;
    bool is_prefix;
    bool is_stale;     /* Else linearizable */
    uint64_t revision; /* 0: the present */
};

struct reading {
    struct witness witness;
    uint64_t revision; /* Of the state that was read; 0: not told */
    size_t n;          /* Also counts keys beyond ENTRIES_MAX */
    struct entry {
        uint64_t number; /* The value as a decimal number */
        uint64_t revision;
    } entries[ENTRIES_MAX];
};

struct lease {
    char id[40];
    unsigned ttl_s;
};

struct lock {
    char key[KEY_BYTES];
    const struct lease *lease;
    uint64_t token;
};

/* Changes that are written together are puts with CONDITION_REVISION. A delete has no condition. */
struct change {
    const char *key;
    const char *value; /* NULL: delete */
    enum { CONDITION_NONE, CONDITION_REVISION, CONDITION_VALUE, CONDITION_LOCK } condition;
    uint64_t revision;         /* 0: there is no such key */
    const char *expected;      /* Only where the API compares values */
    const struct lock *lock;   /* It must still be held */
    const struct lease *lease; /* The key ends with it; NULL: none. Only without a condition */
    unsigned ttl_s;            /* The same after this time; 0: never. Only by the native API */
};

#define WATCH_FROM_NOW UINT64_MAX

struct watch {
    const char *key;
    bool is_prefix;
    uint64_t after; /* Moves on to where the watch can resume */
    uint64_t duration_ms;
    bool is_plain; /* No filters and no other watches beside it */
    /* Results */
    size_t n_events;
    bool is_compacted;
};

struct api {
    const char *name;
    /* APIs of one family share their leases. Only that of Consul compares no values and reads no past */
    enum { FAMILY_NATIVE_AND_ETCD, FAMILY_CONSUL } family;
    const char *lock_key;
    bool (*read)(struct client *client, const struct query *query, struct reading *reading);
    /* *ret_revision stays 0 if the API does not tell it. */
    enum outcome (*write)(struct client *client, const struct change *changes, size_t n,
                          uint64_t *ret_revision);
    /* Sets the id. */
    bool (*lease_grant)(struct client *client, struct lease *lease);
    enum outcome (*lease_renew)(struct client *client, const struct lease *lease);
    bool (*lease_revoke)(struct client *client, const struct lease *lease);
    /* Waits a moment for the lock. Sets key and token. */
    bool (*lock)(struct client *client, struct lock *lock);
    void (*unlock)(struct client *client, const struct lock *lock);
    /* Chooses its options by itself. */
    void (*watch)(struct client *client, struct watch *watch);
};

#define APIS_N 4
extern const struct api api_native, api_etcd_json, api_etcd_grpc, api_consul;
extern const struct api *const apis[APIS_N];

/* Chooses a node and an API. */
void store_choose(struct client *client);
/* Chooses a node, and an API of the same family as now. */
void store_choose_in_family(struct client *client);
/* Whether there was an answer. */
bool store_read(struct client *client, const struct query *query, struct reading *ret_reading);
/* `ret_revision` may be NULL. */
enum outcome store_write(struct client *client, const struct change *changes, size_t n,
                         uint64_t *ret_revision);
/* The highest revision that was acknowledged so far. */
uint64_t store_acknowledged(void);
/* Before clients turn to another cluster. */
void store_forget(void);

/* The rest is for the APIs. */

struct witness store_witness(const struct client *client, const char *what);
/* The read level for a query. `default` and `consistent` reads must both be linearizable. */
const char *store_level(struct client *client, const struct query *query);
/* After an error that tells nothing else. */
enum outcome store_failure(const struct client *client);
/* Set the reading's revision first. */
void reading_add(struct reading *reading, const char *key, uint64_t revision, const char *value,
                 size_t value_len);

/* Turns the events of one watch into statements. */
struct trail {
    struct witness witness;
    struct subject subject;
    uint64_t after; /* WATCH_FROM_NOW until the node has told it */
    bool has_state; /* It begins with the keys that there are */
    uint64_t last;  /* Revision of the last event */
    size_t n_open, n_events;
};

struct trail trail_begin(const struct client *client, const struct watch *watch);
/* `value` NULL: a delete. */
void trail_event(struct trail *trail, const char *key, uint64_t revision, const char *value,
                 size_t value_len);
/* The watch has told all changes up to this revision. */
void trail_reach(struct trail *trail, uint64_t revision);
void trail_end(const struct trail *trail, struct watch *watch);

#endif
