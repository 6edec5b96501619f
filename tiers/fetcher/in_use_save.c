/* Saves the list of keys in use, in short steps (see in_use_save.h). A save takes keys from three
 * sources:
 *
 * 1. The part of the old list that refetch.h has yet to bring back. So a second restart loses none.
 * 2. The records in the hot tier that were read, and whose value is cold (hot_entry.is_cold). One read
 *    is enough, since a key in use may just have been evicted and read again.
 * 3. The values that wait for promotion (mover/promote.h), and are not in the hot tier.
 *
 * Keys move from each source to the next. So in this order, a key that moves during the save is
 * listed twice rather than missed.
 *
 * The pause after a save grows with the size of the list and of the hot tier. So saving takes a
 * bounded share of the SSD and of the processor, however large memory is. A crash loses only the
 * keys that have come into use since the last save.
 *
 * Failures: the old list stays, and the next save follows after the usual pause.
 */
#include "fetcher/in_use_save.h"

#include "base/number.h"
#include "fetcher/refetch.h"
#include "hot/entry.h"
#include "mover/mover.h"

/* A visit looks at one key, or at one hash bucket of the hot tier. */
#define STEP_VISITS 2048

/* The pause after a save is at least REST_MS_MIN, and keeps the averages below these rates. */
#define REST_MS_MIN   2000
#define BYTES_PER_MS  64
#define VISITS_PER_MS 32

/* Returns a count that grows whenever the list may change. */
static uint64_t activity_count(struct tiers *tiers)
{
    struct tiers_stats stats = {0};
    engine_counters_sum(tiers, &stats);
    return stats.hits_hot + stats.hits_warm + stats.hits_cold + stats.flushed_keys +
           stats.demoted_keys + stats.promoted_warm_keys + atomic_load(&tiers->hinted_reads);
}

/* ---- The sources. Each function makes one visit, and returns false at its source's end. ---- */

static bool old_list_visit(struct in_use_save *save)
{
    struct tiers_key key;
    if (save->old_list == NULL || !in_use_reader_next(save->old_list, &key)) {
        return false;
    }
    /* The names of keys that fit into memory are smaller than that memory. The limit keeps the list
     * from growing with each restart. */
    if (in_use_writer_bytes(save->writer) >= save->tiers->budgets.hot_bytes) {
        return false;
    }
    if (!refetch_is_in_memory(save->tiers, key)) {
        in_use_writer_add(save->writer, key.bytes, key.len);
    }
    return true;
}

static void record_visit(void *context, uint64_t, const struct tiers_record *record, bool was_read)
{
    if (was_read && hot_entry_of(record)->is_cold && record->space == TIERS_SPACE_USER) {
        in_use_writer_add(context, tiers_record_key(record), record->key_len);
    }
}

static bool memory_visit(struct in_use_save *save)
{
    /* A store without cold values needs no walk. */
    if (save->walk.shard == 0 && save->walk.bucket == 0) {
        struct warm_usage usage;
        warm_usage(save->tiers->warm, &usage);
        if (usage.cold_keys == 0) {
            return false;
        }
    }
    return hot_walk_next(save->tiers->hot, &save->walk, record_visit, save->writer);
}

static bool offer_visit(struct in_use_save *save)
{
    const struct tiers_record *record = mover_offer_at(save->tiers->mover, save->offer++);
    if (record == NULL) {
        return false;
    }
    const struct tiers_key key = {tiers_record_key(record), record->key_len};
    if (record->space == TIERS_SPACE_USER && !refetch_is_in_memory(save->tiers, key)) {
        in_use_writer_add(save->writer, key.bytes, key.len);
    }
    tiers_record_release(record);
    return true;
}

static bool (*const visits[IN_USE_END])(struct in_use_save *save) = {
    [IN_USE_OLD_LIST] = old_list_visit,
    [IN_USE_MEMORY] = memory_visit,
    [IN_USE_OFFERS] = offer_visit,
};

/* ---- Beginning, continuing and ending a save ---- */

/* Returns false on failure. */
static bool save_begin(struct in_use_save *save, const char *directory)
{
    save->activity = activity_count(save->tiers);
    save->writer = in_use_writer_new(directory);
    return save->writer != NULL && refetch_rest_open(save->tiers->refetch, &save->old_list);
}

void in_use_save_end(struct in_use_save *save)
{
    const uint64_t bytes = save->writer != NULL ? in_use_writer_bytes(save->writer) : 0;
    const uint64_t rest_ms = number_max(bytes / BYTES_PER_MS, save->visits / VISITS_PER_MS);
    in_use_writer_free(save->writer);
    in_use_reader_close(save->old_list);
    *save = (struct in_use_save){.tiers = save->tiers,
                                 .ended_ms = engine_now_ms(save->tiers),
                                 .rest_ms = rest_ms,
                                 .activity_saved = save->activity_saved};
}

bool in_use_save_is_due(const struct in_use_save *save)
{
    if (save->writer != NULL) {
        return true;
    }
    const uint64_t rested_ms = engine_now_ms(save->tiers) - save->ended_ms;
    return rested_ms >= number_max(REST_MS_MIN, save->rest_ms) &&
           activity_count(save->tiers) != save->activity_saved;
}

bool in_use_save_step(struct in_use_save *save, const char *directory)
{
    if (save->writer == NULL && !save_begin(save, directory)) {
        in_use_save_end(save);
        return false;
    }
    for (unsigned i = 0; i < STEP_VISITS && save->source != IN_USE_END; i++) {
        if (!visits[save->source](save)) {
            save->source++;
        }
        in_use_writer_drain(save->writer);
        save->visits++;
    }
    if (save->source != IN_USE_END) {
        return true;
    }
    if (in_use_writer_publish(save->writer)) {
        save->activity_saved = save->activity;
    }
    in_use_save_end(save);
    return false;
}

void in_use_save_now(struct in_use_save *save, const char *directory)
{
    if (activity_count(save->tiers) == save->activity_saved) {
        return;
    }
    while (in_use_save_step(save, directory)) {
    }
}
