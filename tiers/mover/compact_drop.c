/* Frees the space of a compacted segment, or of its tail (see compact.h). Runs on the mover thread.
 *
 * The segment's row in the index changes first, and then its file. If a crash or a failure leaves
 * the file as it was, the next start deletes or shortens it. Nothing is freed while a checkpoint (a
 * snapshot of the store that is being copied) is open, because the checkpoint may still read the
 * segment. A later compaction then frees the space.
 */
#include "mover/private.h"

/* Deletes the segment's row from the index, unless the segment has live records. */
static int row_remove(struct mover *mover, uint64_t id, bool *ret_dropped)
{
    struct warm_write *write = NULL;
    struct warm_segment segment;
    int error = warm_write_begin(mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    error = warm_segment_get(write, id, &segment);
    if (error == 0 && segment.live_bytes > 0) {
        warm_write_abort(write);
        *ret_dropped = false;
        return 0;
    }
    if (error == 0) {
        error = warm_segment_delete(write, id);
    }
    error = warm_write_end(write, error);
    if (error) {
        return error;
    }
    mover_copies_forget(mover, id);
    *ret_dropped = true;
    return 0;
}

int mover_segment_drop(struct mover *mover, uint64_t id, bool *ret_dropped)
{
    struct tiers *tiers = mover->tiers;
    int error = 0;
    pthread_mutex_lock(&tiers->export_mutex);
    bool exported = atomic_load(&tiers->exports) != 0;
    if (exported) {
        *ret_dropped = true;
    } else {
        error = row_remove(mover, id, ret_dropped);
    }
    pthread_mutex_unlock(&tiers->export_mutex);
    if (error == 0 && !exported && *ret_dropped) {
        mover_cold_enter(mover);
        cold_segment_delete(tiers->cold, id);
        mover_cold_leave(mover);
        engine_count(&tiers->counters.compacted_segments, 1);
    }
    return error;
}

static int row_shorten(struct mover *mover, uint64_t id, uint64_t bytes)
{
    struct warm_write *write = NULL;
    int error = warm_write_begin(mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    error = warm_segment_put(write, id, bytes);
    error = warm_write_end(write, error);
    if (error == 0) {
        mover_copies_forget(mover, id);
    }
    return error;
}

int mover_tail_drop(struct mover *mover, uint64_t id, uint64_t offset)
{
    struct tiers *tiers = mover->tiers;
    pthread_mutex_lock(&tiers->export_mutex);
    bool exported = atomic_load(&tiers->exports) != 0;
    int error = 0;
    if (!exported) {
        error = row_shorten(mover, id, offset);
    }
    pthread_mutex_unlock(&tiers->export_mutex);
    if (error == 0 && !exported) {
        mover_cold_enter(mover);
        cold_segment_shorten(tiers->cold, id, offset);
        mover_cold_leave(mover);
        mover->compaction.tail_is_dropped = true;
    }
    return error;
}
