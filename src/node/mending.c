/* See mending.h. */
#include "node/mending.h"

#include "base/clock.h"
#include "core/storage/salvage.h"
#include "core/storage/storage.h"
#include "runtime/log.h"
#include "runtime/signals.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ERROR_TEXT_BYTES 512
#define LOOK_MS          10
/* A replay that neither applies nor flushes for this long is given up. */
#define STALL_MS 60000

static int fail_start(const char *what, const char *reason)
{
    log_error(what, LOG_TEXT("reason", reason));
    return -1;
}

static bool is_preview(const struct mending *mending)
{
    return strcmp(mending->config->salvage, "preview") == 0;
}

const char *mending_advice(const char *reason, bool may_salvage)
{
    static char text[2 * ERROR_TEXT_BYTES];
    snprintf(
        text, sizeof(text),
        "%s. This node cannot get a new state from another member. If it is the only member, %s",
        reason,
        may_salvage ? "restore a backup, or start it with --salvage=preview"
                    : "remove the cause that the line before names, or restore a backup");
    return text;
}

int mending_reindex(const struct mending *mending)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    const struct datadir *datadir = mending->datadir;
    if (storage_lacks_index(datadir->warm_path, error_text, sizeof(error_text)) ||
        is_preview(mending)) {
        return START_DAMAGED;
    }
    const int error =
        salvage_reindex(datadir->warm_path, datadir->cold_path, error_text, sizeof(error_text));
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return fail_start("index not mended", error_text);
    }
    damage_note_remove(mending->damage);
    return error == 0 ? 0 : START_DAMAGED;
}

/* 0: the index durably has all that the log had at the start. START_DAMAGED: it cannot get there. START_STOPPED. */
static int replay_await(const struct damage_note *damage, struct tiers *tiers,
                        const struct replica *replica, bool *ret_reloads)
{
    struct replica_status status;
    replica_status(replica, &status);
    uint64_t progress = 0, progress_ms = clock_now_ms();
    while (!damage->is_found && !status.wrong_data && clock_now_ms() - progress_ms < STALL_MS) {
        const enum signals_request request = signals_wait(LOOK_MS);
        struct tiers_position applied, durable;
        if (request == SIGNALS_STOP) {
            return START_STOPPED;
        }
        *ret_reloads |= request == SIGNALS_RELOAD;
        tiers_position_applied(tiers, &applied);
        tiers_position_durable(tiers, &durable);
        if (durable.index >= status.last_log_index) {
            return 0;
        }
        if (applied.index >= status.last_log_index) {
            tiers_flush_soon(tiers);
        } else if (applied.index != progress) {
            progress = applied.index;
            progress_ms = clock_now_ms();
        }
    }
    return START_DAMAGED;
}

/* The results of replay_await, or -1. */
static int replay(const struct mending *mending)
{
    struct tiers *tiers;
    struct replica *replica;
    bool reloads = false;
    log_info("the node applies its log before the salvage");
    int result = mending->state_open(mending->context, &tiers, &replica);
    if (result == 0) {
        result = replay_await(mending->damage, tiers, replica, &reloads);
    }
    mending->state_close(mending->context);
    if (result == START_DAMAGED) {
        log_warning("log not applied before the salvage",
                    LOG_TEXT("reason", mending->damage->is_found ? mending->damage->reason
                                                                 : "it makes no progress"));
    }
    (void)damage_note_open(mending->damage, mending->datadir); /* Forgets the findings */
    if (reloads) {
        kill(getpid(), SIGHUP); /* For the running node */
    }
    return result;
}

int mending_salvage(const struct mending *mending, bool *ret_doubts)
{
    char error_text[ERROR_TEXT_BYTES] = "";
    const char *warm_path = mending->datadir->warm_path;
    if (!storage_lacks_index(warm_path, error_text, sizeof(error_text))) {
        const int replayed = is_preview(mending) ? 0 : replay(mending);
        if (replayed != 0 && replayed != START_DAMAGED) {
            return replayed;
        }
        const int result =
            salvage_run(warm_path, is_preview(mending), error_text, sizeof(error_text));
        if (result < 0) {
            return fail_start("index not salvaged: remove the cause, or restore a backup",
                              error_text);
        }
        *ret_doubts = replayed != 0 && result == SALVAGE_KEYS_LOST;
    }
    return is_preview(mending) ? fail_start("node not started", "salvage=preview changes nothing")
                               : 0;
}
