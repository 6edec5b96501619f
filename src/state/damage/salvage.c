/* See salvage.h. */
#include "state/damage/salvage.h"

#include "state/grants/draft.h"
#include "state/machine/erasure_rows.h"
#include "state/machine/lease.h"

#include <string.h>

/* So long that no holder still trusts a lease that has ended. */
#define LEASE_TTL_MS (24 * 3600 * 1000)

static const struct kind {
    char head[3];
    enum tiers_salvage_role role;
    const char *name;
} kinds[] = {
    {{STORE_ROW_ACCESS, GRANTS_ROW_USER}, TIERS_SALVAGE_SPARE, "user"},
    {{STORE_ROW_ACCESS, GRANTS_ROW_ROLE}, TIERS_SALVAGE_SPARE, "role"},
    {{STORE_ROW_ACCESS, GRANTS_ROW_SWITCH}, TIERS_SALVAGE_VITAL, "switch of access control"},
    {{STORE_ROW_RULE}, TIERS_SALVAGE_SPARE, "rule"},
    {{STORE_ROW_NAMING}, TIERS_SALVAGE_SPARE, "item of the catalog"},
    {{STORE_ROW_LEASE}, TIERS_SALVAGE_REPLACED, "lease"},
    {{STORE_ROW_ERASURE}, TIERS_SALVAGE_REPLACED, "erasure"},
    {{STORE_ROW_LEASE_KEY}, TIERS_SALVAGE_REFERS, "key of a lease"},
    {{STORE_ROW_EXPIRES}, TIERS_SALVAGE_REFERS, "end of a key"},
    {{STORE_ROW_ORPHAN}, TIERS_SALVAGE_REFERS, "lock of an ended session"},
    {{STORE_ROW_DELAY}, TIERS_SALVAGE_SPARE, "lock delay"},
    {{STORE_ROW_REQUESTS}, TIERS_SALVAGE_SPARE, "results of requests"},
    {{STORE_ROW_FORWARDED}, TIERS_SALVAGE_SPARE, "results of requests"},
    {{STORE_ROW_FORGOTTEN}, TIERS_SALVAGE_SPARE, "ids of requests"},
    {"", TIERS_SALVAGE_VITAL, "record of the cluster"},
};

static const struct kind *kind_of(const void *key, size_t key_len)
{
    const struct kind *kind = kinds;
    while (key_len < strlen(kind->head) || memcmp(key, kind->head, strlen(kind->head)) != 0) {
        kind++;
    }
    return kind;
}

enum tiers_salvage_role salvage_role(const void *key, size_t key_len)
{
    return kind_of(key, key_len)->role;
}

size_t salvage_stand_in(const void *key, size_t key_len, uint64_t revision,
                        unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX])
{
    return kind_of(key, key_len)->head[0] == STORE_ROW_LEASE
               ? lease_row_plain(LEASE_TTL_MS, ret_value)
               : erasure_row_of_all(revision, ret_value);
}

const char *salvage_row_kind(const void *key, size_t key_len, size_t *ret_skipped)
{
    const struct kind *kind = kind_of(key, key_len);
    *ret_skipped = strlen(kind->head);
    return kind->name;
}
