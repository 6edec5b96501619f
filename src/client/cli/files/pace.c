/* Computes the rate and the remaining time of a pass. See pace.h. */
#include "client/cli/files/pace.h"

#include "base/progress.h"
#include "client/cli/cli.h"

#include <inttypes.h>

/* The clock is read once in this many keys, unless the keys are few. */
#define KEYS_BETWEEN 256
/* A rate means little before this much time has passed. */
#define SETTLE_MS 200

struct pace pace_begin(const char *name, size_t n_all)
{
    return (struct pace){.name = name, .n_all = n_all, .began_ms = cli_now_ms(CLOCK_MONOTONIC)};
}

void pace_show(struct pace *pace, size_t n_keys, uint64_t done, uint64_t total)
{
    if (pace->n_all == 0 && n_keys > 16 * KEYS_BETWEEN && n_keys - pace->n_shown < KEYS_BETWEEN) {
        return;
    }
    pace->n_shown = n_keys;
    const uint64_t took_ms = cli_now_ms(CLOCK_MONOTONIC) - pace->began_ms;
    if (took_ms < SETTLE_MS && pace->n_all == 0) {
        return;
    }
    char all[32] = "", speed[80] = "";
    if (pace->n_all > 0) {
        snprintf(all, sizeof(all), " of %zu", pace->n_all);
    }
    if (took_ms >= SETTLE_MS && done > 0 && done <= total) {
        const uint64_t left_s =
            (uint64_t)((double)took_ms / 1000 * (double)(total - done) / (double)done);
        snprintf(speed, sizeof(speed), ", %" PRIu64 "/s, %" PRIu64 ":%02" PRIu64 " left",
                 (uint64_t)n_keys * 1000 / took_ms, left_s / 60, left_s % 60);
    }
    progress_show(done, total, "%s: key %zu%s%s", pace->name, n_keys, all, speed);
}
