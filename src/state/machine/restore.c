/* Adjusts the data restored from a backup, before a new cluster starts on it. Skips revisions that
 * clients may have seen, and rolls keys back to an earlier revision. Also deletes unfinished
 * rollouts, which are changes of a value that reach its readers in stages. */
#include "state/machine/restore.h"

#include "document/schema/marker.h"

#include <stdio.h>
#include <time.h>

/* Lua writes numbers with 14 digits, so gateways such as APISIX need revisions below this. */
#define REVISION_LIMIT UINT64_C(100000000000000)
/* The revision clock counts from the start of 2025, and reaches REVISION_LIMIT in 2056. */
#define CLOCK_START_MS   UINT64_C(1735689600000)
#define REVISIONS_PER_MS 100
#define CLOCK_END_MS     (CLOCK_START_MS + REVISION_LIMIT / REVISIONS_PER_MS)
/* A state that is ahead of the revision clock adds a multiple of this, about four months. */
#define LEAD_STEP UINT64_C(1000000000000)

static bool is_plausible(uint64_t unix_ms)
{
    return unix_ms >= CLOCK_START_MS && unix_ms < CLOCK_END_MS;
}

int restore_clock_check(uint64_t unix_ms, char *error_text, size_t error_text_size)
{
    if (is_plausible(unix_ms)) {
        return 0;
    }
    const time_t seconds = (time_t)(unix_ms / 1000);
    struct tm date = {0};
    gmtime_r(&seconds, &date);
    snprintf(error_text, error_text_size,
             "this machine's clock shows the year %d. A new cluster takes its revisions from the "
             "time, so that none repeats: set the clock, and start again",
             date.tm_year + 1900);
    return -1;
}

uint64_t restore_bump_revision_choose(uint64_t revision, uint64_t unix_ms)
{
    uint64_t last = 0;
    if (is_plausible(unix_ms)) {
        /* Releases up to 0.8 have jumped to the time in microseconds. Such a state stays with that
         * clock, which is ahead of all its copies. */
        last = revision < REVISION_LIMIT ? (unix_ms - CLOCK_START_MS) * REVISIONS_PER_MS
                                         : unix_ms * 1000;
    }
    if (last < revision) {
        last += ((revision - last) / LEAD_STEP + 1) * LEAD_STEP;
    }
    return last;
}

void restore_bump_revision(struct tiers *tiers, uint64_t last)
{
    struct tiers_position position;
    tiers_position_applied(tiers, &position);
    tiers_apply_begin(tiers, position.index + 1);
    tiers_revision_skip(tiers, last);
    tiers_apply_end(tiers);
}

static int row_load(void *context, const struct tiers_row *row)
{
    (void)store_load(context, row);
    return 0;
}

int restore_rollback_open(struct tiers *tiers, struct store *ret_store)
{
    struct tiers_position position;
    tiers_position_applied(tiers, &position);
    *ret_store = (struct store){.tiers = tiers, .revision = position.revision};
    return tiers_scan(tiers, TIERS_SPACE_SYSTEM, "a", 1, NULL, 0, row_load, ret_store);
}

/* Checks whether the lease of a key's earlier version, and the lease that held its lock, still
 * exist. Both are in `claims`. Clears the lock if its holder has ended. Sets *ret_ends if the key
 * must stay absent, because it was deleted when one of these leases ended. The state does not tell
 * whether an ended holder deleted its keys, so such a key counts as deleted unless it still exists.
 */
static int claims_check(struct store *store, const struct restore_rollback_key *earlier,
                        struct tiers_claims *claims, bool *ret_ends)
{
    struct store_key present = {0};
    bool lasts = true, holds = true;
    if (claims->lease != 0) {
        const int error = store_lease_exists(store, claims->lease, &lasts);
        if (error != 0) {
            return error;
        }
    }
    if (claims->holder != 0) {
        const int error = store_lease_exists(store, claims->holder, &holds);
        if (error != 0) {
            return error;
        }
    }
    if (!holds) {
        const int error = store_look(store, earlier->key, earlier->key_len, &present);
        if (error != 0) {
            return error;
        }
    }
    const bool has_stayed =
        present.exists && present.meta.create_revision <= earlier->meta.mod_revision;
    claims->holder = holds ? claims->holder : 0;
    claims->lock_token = holds ? claims->lock_token : 0;
    *ret_ends = !lasts || (!holds && !has_stayed);
    return 0;
}

static int key_put(struct store *store, const struct restore_rollback_key *earlier,
                   const struct tiers_claims *claims)
{
    const struct command_op op = {.key = earlier->key,
                                  .key_len = earlier->key_len,
                                  .value = earlier->value,
                                  .value_len = earlier->value_len};
    struct tiers_meta meta = earlier->meta;
    meta.create_revision = meta.create_revision != 0 ? meta.create_revision : meta.mod_revision;
    meta.version = meta.version != 0 ? meta.version : 1;
    if (meta.expires_ms != 0) {
        meta.expires_ms = store_time(store, meta.expires_ms);
    }
    return store_put_meta(store, &op, &meta, claims, NULL);
}

/* Restores one key. The current version is deleted first, so that its lease, lock and expiry time
 * do not carry over. */
int restore_rollback_put(struct store *store, uint64_t index,
                         const struct restore_rollback_key *earlier)
{
    struct tiers_claims claims = earlier->claims;
    bool ends = false;
    if (earlier->meta.mod_revision > store->revision ||
        earlier->meta.create_revision > store->revision) {
        return TIERS_INVALID;
    }
    store->taken = true; /* Keeps the changes below from taking a new revision */
    tiers_apply_begin(store->tiers, index);
    int error = claims_check(store, earlier, &claims, &ends);
    if (error != 0) {
        goto done;
    }
    error = store_discard(store, earlier->key, earlier->key_len);
    if (error != 0) {
        goto done;
    }
    if (ends) {
        error = RESTORE_ROLLBACK_ENDED;
    } else if (earlier->value != NULL) {
        error = key_put(store, earlier, &claims);
    }
done:
    tiers_apply_end(store->tiers);
    return error;
}

static int leased_add(void *keys, const struct tiers_row *row)
{
    if (row->claims.lease == 0) {
        return 0;
    }
    return store_keys_add(keys, row->key, row->key_len);
}

int restore_rollback_rollouts(struct tiers *tiers)
{
    char end[] = DOCUMENT_STAGE;
    struct store_keys keys = {0};
    struct tiers_position position;
    struct store store;
    end[DOCUMENT_STAGE_BYTES - 1]++;
    tiers_position_applied(tiers, &position);
    int error = tiers_scan_keys(tiers, TIERS_SPACE_USER, DOCUMENT_STAGE, DOCUMENT_STAGE_BYTES, end,
                                DOCUMENT_STAGE_BYTES, leased_add, &keys);
    if (error != 0 || keys.n == 0) {
        goto done;
    }
    error = restore_rollback_open(tiers, &store);
    for (struct tiers_key key = {0}; error == 0 && store_keys_next(&keys, &key);) {
        const struct restore_rollback_key absent = {.key = key.bytes, .key_len = key.len};
        error = restore_rollback_put(&store, ++position.index, &absent);
        if (error == 0 && !tiers_apply_ready(tiers)) {
            error = tiers_flush(tiers);
        }
    }
done:
    store_keys_free(&keys);
    return error;
}
