/* Detects a cold disk that hangs, fails or is gone, with two threads. The "checker" accesses the
 * disk periodically, and may hang with it. The "judge" never touches the disk. It polls the
 * checker's progress, and reports the disk's state.
 *
 * The judge measures a check's duration by counting its own polls ("looks"), not by the clock.
 * Otherwise a pause of the whole process would look like a hanging disk.
 *
 * A disk that completes other I/O is only busy, and gets twice the timeout. But while clients'
 * writes are held up, completed reads do not count as such I/O, because a frozen file system still
 * serves reads.
 */
#include "core/storage/cold_watch.h"

#include "base/clock.h"
#include "base/thread.h"
#include "core/storage/leftovers.h"
#include "runtime/log.h"
#include "runtime/metrics_system.h"
#include "runtime/service.h"
#include "tiers/backlog.h"
#include "tiers/cold_disk.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOOKS_PER_TIMEOUT  16
#define CHECKS_PER_TIMEOUT 8
#define CHECK_MS_MAX       1000
#define BUSY_TIMEOUTS      2
/* Numbers of consecutive checks after which the disk counts as failing, and as working again. */
#define FAILED_CHECKS_MIN 2
#define PASSED_CHECKS_MIN 3

#define SUBJECT "the cold disk "

struct cold_watch {
    struct cold_watch_options options;
    struct thread checker, judge;
    bool has_leftovers; /* The checker then looks whether the operator has removed them */

    /* These fields are protected by the checker thread's lock. */
    bool checking;
    unsigned looks,
        /* The judge's polls during the current check: in total, and since the disk last made
         * progress. */
        idle_looks;
    unsigned failed, passed; /* Numbers of consecutive failed and passed checks */
    int error;               /* Error code of the last failed check */
    char error_text[REPLICA_COLD_CAUSE_BYTES - sizeof(SUBJECT)];
    uint64_t give_up_ms; /* From this time on, a hanging disk ends the process; 0 for never */

    /* Only the judge thread uses these fields. */
    uint64_t reads, writes;
    struct replica_cold_disk disk;
};

/* Updates the metrics for the cold disk's space; this may hang with the disk. If the disk is gone,
 * clears them, because its directory would show the space of another file system. */
static void space_measure(const char *directory, bool is_gone)
{
    struct statvfs fs;
    metrics_disk_set(METRICS_DISK_COLD, !is_gone && statvfs(directory, &fs) == 0 ? &fs : NULL);
}

/* The checker thread: checks the disk periodically, and records the results. It does one last check
 * after it is asked to stop, so that a disk that has just begun to hang is noticed before the
 * engine closes. */
static void checker_run(void *argument)
{
    struct cold_watch *watch = argument;
    const struct cold_watch_options *options = &watch->options;
    const uint64_t every_ms = options->timeout_ms / CHECKS_PER_TIMEOUT;
    char text[sizeof(watch->error_text)];
    bool is_done = options->chore == NULL;
    for (bool last = false; !last;) {
        last = !thread_pause(&watch->checker, every_ms < CHECK_MS_MAX ? every_ms : CHECK_MS_MAX);
        thread_lock(&watch->checker);
        watch->checking = true;
        thread_unlock(&watch->checker);
        int error = tiers_cold_check(options->tiers, options->writes, text, sizeof(text));
        space_measure(options->directory, error == TIERS_NOT_FOUND);
        if (watch->has_leftovers && error == 0) {
            watch->has_leftovers = leftovers_find(options->warm_path, options->directory);
        }
        if (!is_done && error == 0) {
            is_done = options->chore(options->chore_context);
        }
        thread_lock(&watch->checker);
        watch->checking = false;
        watch->looks = watch->idle_looks = 0;
        watch->failed = error != 0 ? watch->failed + 1 : 0;
        watch->passed = error == 0 ? watch->passed + 1 : 0;
        if (error != 0) {
            watch->error = error;
            memcpy(watch->error_text, text, sizeof(text));
        }
        thread_unlock(&watch->checker);
    }
}

/* ---- The judge thread, which decides and reports the disk's state ---- */

static bool has_progressed(struct cold_watch *watch)
{
    const uint64_t reads = watch->reads, writes = watch->writes;
    tiers_cold_progress(watch->options.tiers, &watch->reads, &watch->writes);
    struct tiers_backlog backlog;
    tiers_backlog(watch->options.tiers, &backlog);
    /* Treat the flush backlog as full at 7/8 of its limit. Writes are throttled so strongly near
     * the limit that they may never reach it. */
    const bool flushes = backlog.bytes < backlog.bytes_max / 8 * 7;
    return watch->writes != writes ||
           (watch->reads != reads && flushes && tiers_apply_ready(watch->options.tiers));
}

/* Counts one poll, and updates *disk from the recent checks; leaves it unchanged while they are
 * inconclusive. Returns true if the disk hangs now. The caller holds the checker's lock. */
static bool update_disk_state(struct cold_watch *watch, bool progressed,
                              struct replica_cold_disk *disk)
{
    watch->looks += watch->checking;
    watch->idle_looks = progressed ? 0 : watch->idle_looks + watch->checking;
    bool hangs =
        watch->idle_looks > LOOKS_PER_TIMEOUT || watch->looks > BUSY_TIMEOUTS * LOOKS_PER_TIMEOUT;
    if (hangs) {
        watch->failed = watch->passed = 0;
        disk->state = REPLICA_COLD_HANGS;
        snprintf(disk->cause, sizeof(disk->cause),
                 SUBJECT "hangs: no answer within cold_disk_timeout (%" PRIu64 " ms) from %s",
                 watch->options.timeout_ms, watch->options.directory);
    } else if (watch->failed >= FAILED_CHECKS_MIN) {
        disk->state = watch->error == TIERS_NOT_FOUND ? REPLICA_COLD_GONE : REPLICA_COLD_FAILS;
        snprintf(disk->cause, sizeof(disk->cause), SUBJECT "%s", watch->error_text);
    } else if (watch->passed >= PASSED_CHECKS_MIN) {
        *disk = (struct replica_cold_disk){.state = REPLICA_COLD_WORKS};
    }
    return hangs;
}

/* Reports a changed state to the log, the engine and the `changed` callback. The engine stops using
 * a disk that hangs or is gone. It keeps using a disk that only returns errors: those block nobody,
 * and further attempts show when the disk is back. */
static void report_disk_state(struct cold_watch *watch, const struct replica_cold_disk *disk)
{
    if (disk->state == watch->disk.state && strcmp(disk->cause, watch->disk.cause) == 0) {
        return;
    }
    if (disk->state == REPLICA_COLD_WORKS) {
        log_info("the cold disk works again", LOG_TEXT("directory", watch->options.directory));
    } else if (disk->state != watch->disk.state) {
        log_error("the cold disk does not work: this node is not ready",
                  LOG_TEXT("cause", disk->cause));
    }
    watch->disk = *disk;
    tiers_cold_suspend(watch->options.tiers,
                       disk->state == REPLICA_COLD_HANGS || disk->state == REPLICA_COLD_GONE);
    watch->options.changed(watch->options.context, disk);
}

static void judge_run(void *argument)
{
    struct cold_watch *watch = argument;
    do {
        struct replica_cold_disk disk = watch->disk;
        bool progressed = has_progressed(watch);
        thread_lock(&watch->checker);
        bool gives_up = update_disk_state(watch, progressed, &disk) && watch->give_up_ms != 0 &&
                        clock_now_ms() >= watch->give_up_ms;
        thread_unlock(&watch->checker);
        report_disk_state(watch, &disk);
        if (gives_up) { /* Exiting is safe: the Raft log has all writes that are not flushed */
            service_fail("stop", disk.cause);
        }
    } while (thread_pause(&watch->judge, watch->options.timeout_ms / LOOKS_PER_TIMEOUT));
}

/* ---- Starting and stopping both threads, from the main thread ---- */

struct cold_watch *cold_watch_start(const struct cold_watch_options *options)
{
    struct cold_watch *watch = calloc(1, sizeof(*watch));
    if (watch == NULL) {
        return NULL;
    }
    watch->options = *options;
    space_measure(options->directory, false);
    watch->has_leftovers = leftovers_find(options->warm_path, options->directory);
    tiers_cold_watch(options->tiers);
    if (thread_start(&watch->judge, "cold judge", judge_run, watch) != 0 ||
        thread_start(&watch->checker, "cold check", checker_run, watch) != 0) {
        cold_watch_stop(watch);
        return NULL;
    }
    return watch;
}

void cold_watch_give_up(struct cold_watch *watch, uint64_t after_ms)
{
    thread_lock(&watch->checker);
    watch->give_up_ms = clock_now_ms() + after_ms;
    thread_unlock(&watch->checker);
}

void cold_watch_stop(struct cold_watch *watch)
{
    thread_stop(&watch->checker);
    thread_stop(&watch->judge);
    free(watch);
}
