/* The public functions that check and suspend the cold disk (tiers/cold_disk.h). They delegate the
 * work to cold/health.c and mover/standby_flusher.c. */
#include "tiers/cold_disk.h"

#include "cold/piece.h"
#include "engine/engine.h"
#include "mover/mover.h"
#include "repair/damaged_segments.h"
#include "tiers/repair.h"

void tiers_cold_watch(struct tiers *tiers)
{
    atomic_store(&cold_health_of(tiers->cold)->watched, true);
}

int tiers_cold_check(struct tiers *tiers, bool writes, char *error_text, size_t error_text_size)
{
    uint64_t missing = 0;
    const int status =
        cold_health_check(tiers->cold, writes, &missing, error_text, error_text_size);
    if (missing != 0 && !damaged_segment_is_noted(tiers->mover, missing)) {
        mover_report_damage(tiers->mover, &(struct cold_location){.segment = missing});
    }
    return status;
}

void tiers_cold_progress(const struct tiers *tiers, uint64_t *ret_reads, uint64_t *ret_writes)
{
    const struct cold_health *health = cold_health_of(tiers->cold);
    *ret_reads = atomic_load(&health->reads);
    *ret_writes = atomic_load(&health->writes);
}

bool tiers_cold_is_away(struct tiers *tiers, const struct tiers_damaged *version)
{
    struct warm_read *read;
    struct warm_item item;
    int error = warm_snapshot_open(tiers->warm, &read);
    if (error == 0) {
        error = warm_get(read, version->space, version->key, version->key_len, &item);
    }
    warm_read_close(read);
    if (error != 0) {
        return error != TIERS_NOT_FOUND && error != TIERS_CORRUPT;
    }
    return item.cold && item.digest == version->digest &&
           cold_place_is_away(tiers->cold, &item.location);
}

void tiers_cold_suspend(struct tiers *tiers, bool suspended)
{
    atomic_store(&cold_health_of(tiers->cold)->suspended, suspended);
    if (suspended) {
        mover_standby_start(tiers->mover);
    } else {
        mover_standby_stop(tiers->mover);
    }
}
