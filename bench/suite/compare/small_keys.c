/* A value depends only on its key and version, so a reader can check whatever it gets. */
#include "suite/compare/small_keys.h"

#include "tierbench/load/workload.h"

#include <inttypes.h>
#include <stdio.h>

#define REGIONS 8
#define STATES  4
#define TENANTS 2000

static const char *const regions[REGIONS] = {
    "af-south", "ap-east", "ap-south", "eu-north", "eu-west", "sa-east", "us-east", "us-west",
};
static const char *const states[STATES] = {"active", "closed", "pending", "suspended"};

static unsigned below(struct workload_random *random, unsigned limit)
{
    return (unsigned)((workload_random_next(random) >> 32) * limit >> 32);
}

static size_t order_key(uint64_t order, char *key)
{
    return (size_t)snprintf(key, SMALL_KEYS_KEY_BYTES_MAX,
                            "orders/2026/%04" PRIu64 "/%03" PRIu64 "/order-%010" PRIu64,
                            order / 100000, order % 100000 / 1000, order);
}

static size_t session_key(uint64_t session, struct workload_random *random, char *key)
{
    return (size_t)snprintf(key, SMALL_KEYS_KEY_BYTES_MAX,
                            "sessions/%05" PRIu64 "/%08" PRIx64 "-%08x", session / 10000,
                            37 * session, below(random, UINT32_MAX));
}

static size_t device_key(struct workload_random *random, char *key)
{
    const char *region = regions[below(random, REGIONS)];
    unsigned tenant = below(random, TENANTS);
    uint64_t serial = workload_random_next(random) >> 16;

    return (size_t)snprintf(key, SMALL_KEYS_KEY_BYTES_MAX, "devices/%s/tenant-%04u/%012" PRIx64,
                            region, tenant, serial);
}

size_t small_keys_key(uint64_t number, char *key)
{
    const uint64_t block = SMALL_KEYS_BLOCK;
    uint64_t round = number / (4 * block), place = number % (4 * block);
    struct workload_random random;

    if (place < 2 * block) {
        return order_key(round * 2 * block + place, key);
    }
    workload_random_init(&random, number);
    if (place < 3 * block) {
        return session_key(round * block + place % block, &random, key);
    }
    return device_key(&random, key);
}

size_t small_keys_value(const char *key, uint64_t version, char *value)
{
    struct workload_random random;
    uint64_t seed = version;

    for (const char *letter = key; *letter != '\0'; letter++) {
        seed = seed * 1000003 + (unsigned char)*letter;
    }
    workload_random_init(&random, seed);
    const char *state = states[below(&random, STATES)];
    const char *region = regions[below(&random, REGIONS)];
    unsigned owner = below(&random, 1000000);
    unsigned updated = 1760000000 + below(&random, 9000000);
    unsigned firmware = below(&random, 800);
    unsigned limit = 100 * below(&random, 50);
    unsigned tag = below(&random, UINT32_MAX);

    return (size_t)snprintf(value, SMALL_KEYS_VALUE_BYTES_MAX,
                            "{\"state\":\"%s\",\"owner\":\"user-%u\",\"region\":\"%s\","
                            "\"updated\":%u,\"firmware\":\"%u.%u.%u\",\"limit\":%u,"
                            "\"tag\":\"%08x\"}",
                            state, owner, region, updated, firmware / 200, firmware / 10 % 20,
                            firmware % 10, limit, tag);
}
