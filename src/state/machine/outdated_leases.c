/* Chooses the leases that end with a reset of the cluster: see outdated_leases.h. All nodes must
 * choose alike, so changing a rule or a number here needs a new cluster version. */
#include "state/machine/outdated_leases.h"

#include "state/catalog/item.h"
#include "state/machine/lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A lease with a TTL up to this shows that its owner is alive. Clients build their own locks from
 * such leases, and those look like any other key. */
#define SHORT_TTL_MS_MAX (10 * 60 * 1000)

struct sorting {
    struct store_keys *outdated;
    struct store_keys *long_ones; /* Their keys decide */
};

static int lease_sort(void *context, const struct state_lease *lease)
{
    const struct sorting *sorting = context;
    unsigned char id[COMMAND_ID_BYTES];
    if (catalog_is_timer(lease->id)) {
        return 0;
    }
    const bool is_long = !lease->is_session && lease->ttl_ms > SHORT_TTL_MS_MAX;
    command_id_encode(lease->id, id);
    return store_keys_add(is_long ? sorting->long_ones : sorting->outdated, id, sizeof(id));
}

/* Whether the key is a place in the queue of an etcd lock or election. Such a key ends with a slash
 * and its lease's id, as a signed hexadecimal number. */
static bool is_etcd_lock(const char *key, size_t key_len, uint64_t lease)
{
    char suffix[24];
    const bool is_negative = lease > INT64_MAX;
    const size_t n = (size_t)snprintf(suffix, sizeof(suffix), "/%s%" PRIx64, is_negative ? "-" : "",
                                      is_negative ? -lease : lease);
    return key_len >= n && memcmp(key + key_len - n, suffix, n) == 0;
}

/* Collects a lease's keys, but no more than one command can end. */
static int key_collect(void *context, const void *key, size_t key_len)
{
    struct store_keys *keys = context;
    if (keys->n == COMMAND_RANGE_KEYS_MAX) {
        return 1;
    }
    return store_keys_add(keys, key, key_len);
}

/* Sets *ret_retains if the lease has keys, and none of them is a lock. */
static int retention_check(struct store *store, uint64_t lease, bool *ret_retains)
{
    struct store_keys keys = {0};
    int error = lease_keys(store, lease, key_collect, &keys);
    if (error > 0 || store_tolerates(store, error)) {
        error = 0;
    }
    *ret_retains = keys.n > 0;
    for (struct tiers_key key = {0}; error == 0 && *ret_retains && store_keys_next(&keys, &key);) {
        struct store_key found;
        error = store_look(store, key.bytes, key.len, &found);
        *ret_retains = found.claims.holder != lease && !is_etcd_lock(key.bytes, key.len, lease);
    }
    store_keys_free(&keys);
    return error;
}

int outdated_leases_find(struct store *store, struct store_keys *ids)
{
    struct store_keys long_ones = {0};
    int error = lease_each(store, lease_sort, &(struct sorting){ids, &long_ones});
    if (store_tolerates(store, error)) {
        error = 0;
    }
    for (struct tiers_key id = {0}; error == 0 && store_keys_next(&long_ones, &id);) {
        bool retains;
        error = retention_check(store, command_id_decode(id.bytes), &retains);
        if (error == 0 && !retains) {
            error = store_keys_add(ids, id.bytes, id.len);
        }
    }
    store_keys_free(&long_ones);
    return error;
}
