/* Classifies rows for a salvage, which drops the unreadable keys of a damaged index. A row is an
 * internal record, such as a user or a lease, in the engine's system key space. One table says
 * whether each kind of row may be lost, and what reports call it. */
#include "state/damage/salvage.h"

#include "base/bytes.h"
#include "base/key.h"
#include "base/number.h"
#include "state/grants/draft.h"
#include "state/machine/erasure_rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct kind {
    char head[3];
    enum tiers_salvage_role role;
    const char *name;
    bool is_numbered; /* A number follows the key's prefix `head`: a lease, a time or a revision */
} kinds[] = {
    {{STORE_ROW_ACCESS, GRANTS_ROW_USER}, TIERS_SALVAGE_SPARE, "user", false},
    {{STORE_ROW_ACCESS, GRANTS_ROW_ROLE}, TIERS_SALVAGE_SPARE, "role", false},
    {{STORE_ROW_ACCESS, GRANTS_ROW_ISSUER}, TIERS_SALVAGE_SPARE, "issuer", false},
    {{STORE_ROW_ACCESS, GRANTS_ROW_SWITCH}, TIERS_SALVAGE_VITAL, "switch of access control", false},
    {{STORE_ROW_RULE}, TIERS_SALVAGE_SPARE, "rule", false},
    {{STORE_ROW_CATALOG}, TIERS_SALVAGE_SPARE, "item of the catalog", false},
    {{STORE_ROW_LEASE}, TIERS_SALVAGE_SPARE, "lease", true},
    {{STORE_ROW_ERASURE}, TIERS_SALVAGE_REPLACED, "erasure", true},
    {{STORE_ROW_LEASE_KEY}, TIERS_SALVAGE_REFERS, "key of a lease", true},
    {{STORE_ROW_EXPIRES}, TIERS_SALVAGE_REFERS, "end of a key", true},
    {{STORE_ROW_ORPHAN}, TIERS_SALVAGE_REFERS, "lock of an ended session", true},
    {{STORE_ROW_DELAY}, TIERS_SALVAGE_SPARE, "lock delay", true},
    {{STORE_ROW_REQUESTS}, TIERS_SALVAGE_SPARE, "results of requests", true},
    {{STORE_ROW_FORWARDED}, TIERS_SALVAGE_SPARE, "results of forwarded requests", true},
    {{STORE_ROW_FORGOTTEN}, TIERS_SALVAGE_SPARE, "ids of requests", true},
    {"", TIERS_SALVAGE_VITAL, "record of the cluster", false},
};
#define KINDS_END (kinds + sizeof(kinds) / sizeof(*kinds))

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

/* Whether a lost range of keys may have contained rows of this kind. The kind with the empty prefix
 * covers all keys from "a" on. */
static bool range_may_have(const struct tiers_loss *range, const struct kind *kind)
{
    const size_t n = strlen(kind->head);
    const char *first = n > 0 ? kind->head : "a";
    return key_compare(range->key.bytes, number_min(range->key.len, n), kind->head, n) <= 0 &&
           (range->before.len == 0 ||
            key_compare(first, strlen(first), range->before.bytes, range->before.len) < 0);
}

/* Whether all rows that a lost range may have contained can be dropped. False also for a kind of
 * row that a salvage must replace (TIERS_SALVAGE_REPLACED), because that needs the row's exact key.
 */
bool salvage_range_is_spare(const struct tiers_loss *range)
{
    for (const struct kind *kind = kinds; kind < KINDS_END; kind++) {
        if ((kind->role == TIERS_SALVAGE_VITAL || kind->role == TIERS_SALVAGE_REPLACED) &&
            range_may_have(range, kind)) {
            return false;
        }
    }
    return true;
}

const char *salvage_range_kinds(const struct tiers_loss *range,
                                char text[static SALVAGE_KINDS_BYTES])
{
    *text = '\0';
    for (const struct kind *kind = kinds; kind < KINDS_END; kind++) {
        const size_t n = strlen(text);
        if (range_may_have(range, kind)) {
            snprintf(text + n, SALVAGE_KINDS_BYTES - n, "%s%s", n > 0 ? ", " : "", kind->name);
        }
    }
    return text;
}

size_t salvage_stand_in(const void *, size_t, uint64_t revision,
                        unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX])
{
    return erasure_row_of_all(revision, ret_value);
}

const char *salvage_row_kind(const void *key, size_t key_len)
{
    return kind_of(key, key_len)->name;
}

struct tiers_key salvage_row_name(struct tiers_key key, char digits[static SALVAGE_DIGITS_BYTES])
{
    const struct kind *kind = kind_of(key.bytes, key.len);
    const unsigned char *rest = (const unsigned char *)key.bytes + strlen(kind->head);
    const size_t n = key.len - strlen(kind->head);
    if (!kind->is_numbered || n < 8) {
        return (struct tiers_key){rest, n};
    }
    snprintf(digits, SALVAGE_DIGITS_BYTES, "%" PRIu64, bytes_big_endian_get(rest, 8));
    return (struct tiers_key){digits, strlen(digits)};
}
