/* Purges the log: removes from its files all bytes that were written before the purge began. See
 * log_purge in log.h.
 *
 * A reused segment file keeps old bytes behind its last write. So all existing files must be
 * deleted, even the file that is only prepared, and none of them may be reused:
 *
 * 1. The log begins new segments, empty ones if necessary, until it writes into a new file.
 * 2. The caller declares the entries before that file settled (durable in the state), and releases
 *    them with log_trim.
 * 3. The log stores the settled index in a segment header, which takes another segment.
 * 4. disk.c deletes the old files, and stores the purge's serial number.
 *
 * After a crash the purge begins again.
 */
#include "log/private.h"

#include <errno.h>

/* Returns the first durable segment whose file was created after the purge began, or NULL. */
static const struct log_segment *first_new_segment(const struct log *log)
{
    for (size_t i = 0; i < log->n_segments; i++) {
        if (log->segments[i].number >= log->purge.new_from) {
            return &log->segments[i];
        }
    }
    return NULL;
}

static void removal_reap(struct log *log)
{
    const int error = log_disk_purge_result(log->disk);
    log->purge.is_removing = error == -EINPROGRESS;
    if (error == 0) {
        log->purge.done = log->purge.serial;
    }
}

/* Carries out steps 1 to 3 above. `segment` is the first segment that may stay, or NULL if there is
 * none yet. Returns the last entry that the caller must release, or 0. */
static uint64_t release_old_segments(struct log *log, const struct log_segment *segment)
{
    const uint64_t last_old = segment != NULL ? segment->first - 1 : 0;
    if (segment == NULL || (log->settled >= last_old && log->settled_stored < last_old)) {
        log_roll(log);
    }
    return last_old;
}

uint64_t log_purge(struct log *log, uint64_t serial)
{
    struct log_purge *purge = &log->purge;
    if (serial <= purge->done || log->error != 0) {
        return 0;
    }
    if (purge->is_removing) {
        removal_reap(log);
        return 0;
    }
    if (purge->serial <= purge->done) {
        purge->serial = serial;
        purge->new_from = log->next + (log->next_state != LOG_NEXT_NONE);
        log_disk_reuse_from(log->disk, purge->new_from);
    }
    const struct log_segment *segment = first_new_segment(log);
    if (segment == log->segments && segment != NULL) {
        log_disk_purge(log->disk, purge->serial);
        purge->is_removing = true;
        return 0;
    }
    return release_old_segments(log, segment);
}

void log_reuse_end(struct log *log)
{
    if (log->purge.serial <= log->purge.done) {
        /* Forbid the reuse of the existing files only while no purge runs. This raises the lowest
         * file number that may be reused, and a running purge would delete all files below that
         * number, even files in use. */
        log_disk_reuse_from(log->disk, log->next);
    }
}

uint64_t log_leave(struct log *log, uint64_t index)
{
    size_t i = 0;
    while (i < log->n_segments && log->segments[i].first <= index) {
        i++;
    }
    if (log->error != 0) {
        return 0;
    }
    return release_old_segments(log, i < log->n_segments ? &log->segments[i] : NULL);
}

uint64_t log_purged(const struct log *log)
{
    return log->purge.done;
}
