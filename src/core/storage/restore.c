/* The offline steps of restoring a backup: rolls keys back to an earlier revision, and moves the
 * store's revision forward. Each step opens the storage engine by itself. */
#include "core/storage/restore.h"

#include "base/clock.h"
#include "runtime/log.h"
#include "state/machine/erasure_rows.h"
#include "state/machine/restore.h"

#define HOT_BYTES (64ull << 20)
/* The warm tier's size: so large that no value moves to the cold tier during the restore. */
#define WARM_BYTES (1ull << 50)

static int engine_open(const char *warm_path, const char *cold_path, uint64_t map_bytes,
                       struct tiers **ret_tiers)
{
    struct tiers_options options;
    tiers_options_init(&options);
    options.warm_dir = warm_path;
    options.cold_dir = cold_path;
    options.hot_bytes = HOT_BYTES;
    options.warm_bytes = WARM_BYTES;
    options.warm_map_bytes = map_bytes;
    options.curve_off = true;
    return tiers_open(&options, ret_tiers, NULL, 0);
}

/* Writes each key that `next` yields to the engine, each under a new log index. Skips the keys
 * whose leases have ended, and logs their number. Returns 0, a TIERS_ code, or the negative result
 * of `next`. */
static int keys_set(struct tiers *tiers, storage_rollback_next next, void *context)
{
    struct tiers_position position;
    struct backup_former from;
    struct store store;
    uint64_t n_ended = 0;
    tiers_position_applied(tiers, &position);
    int error = restore_rollback_open(tiers, &store);
    while (error == 0) {
        const int more = next(context, &from);
        if (more <= 0) {
            error = more;
            break;
        }
        const struct restore_rollback_key key = {.key = from.key,
                                                 .key_len = from.key_len,
                                                 .value = from.value,
                                                 .value_len = from.value_len,
                                                 .meta = {.create_revision = from.created,
                                                          .mod_revision = from.revision,
                                                          .version = from.version,
                                                          .flags = from.flags,
                                                          .expires_ms = from.expires_ms},
                                                 .claims = {.lease = from.lease,
                                                            .holder = from.holder,
                                                            .lock_index = from.holder != 0,
                                                            .lock_token = from.token}};
        error = restore_rollback_put(&store, ++position.index, &key);
        if (error == RESTORE_ROLLBACK_ENDED) {
            n_ended++;
            error = 0;
        }
        if (error == 0 && !tiers_apply_ready(tiers)) {
            error = tiers_flush(tiers);
        }
    }
    if (n_ended > 0) {
        log_info("keys are left out of the restore: they ended with their leases",
                 LOG_U64("keys", n_ended));
    }
    return error;
}

int storage_rollback(const char *warm_path, const char *cold_path, uint64_t map_bytes,
                     storage_rollback_next next, void *context)
{
    struct tiers *tiers = NULL;
    int error = engine_open(warm_path, cold_path, map_bytes, &tiers);
    if (error != 0) {
        return error;
    }
    error = keys_set(tiers, next, context);
    int closed = tiers_close(tiers);
    return error != 0 ? error : closed;
}

static void serial_note(void *context, const struct state_erasure *erasure)
{
    *(uint64_t *)context = erasure->serial;
}

/* Does the work of storage_bump_revision() on the open engine. */
static int revision_advance(struct tiers *tiers, uint64_t revision,
                            struct tiers_position *ret_position, uint64_t *ret_erased)
{
    const int error = restore_rollback_rollouts(tiers);
    if (error != 0) {
        return error;
    }
    restore_bump_revision(tiers, restore_bump_revision_choose(revision, clock_wall_ms()));
    tiers_position_applied(tiers, ret_position);
    *ret_erased = 0;
    return erasure_rows_each(&(struct store){.tiers = tiers}, serial_note, ret_erased);
}

int storage_clock_check(char *error_text, size_t error_text_size)
{
    return restore_clock_check(clock_wall_ms(), error_text, error_text_size);
}

int storage_bump_revision(const char *warm_path, const char *cold_path, uint64_t map_bytes,
                          uint64_t revision, struct tiers_position *ret_position,
                          uint64_t *ret_erased)
{
    struct tiers *tiers = NULL;
    int error = engine_open(warm_path, cold_path, map_bytes, &tiers);
    if (error != 0) {
        return error;
    }
    error = revision_advance(tiers, revision, ret_position, ret_erased);
    const int closed = tiers_close(tiers);
    return error != 0 ? error : closed;
}
