/* The backoff of a delivery. See retry_pause.h. */
#include "client/cli/delivery/retry_pause.h"

#include "base/number.h"

#define PAUSE_MS_MIN 500

static const uint64_t pause_ms_max[] = {
    [RETRY_PAUSE_STARTING] = 2 * 1000,
    [RETRY_PAUSE_REFUSED] = 60 * 60 * 1000,
    [RETRY_PAUSE_OTHER] = 60 * 1000,
};

uint64_t retry_pause_next_ms(struct retry_pause *pause, uint64_t revision,
                             enum retry_pause_cause cause)
{
    const uint64_t doubled_ms = revision == pause->revision ? 2 * pause->last_ms : 0;
    pause->revision = revision;
    pause->last_ms = number_min(number_max(doubled_ms, PAUSE_MS_MIN), pause_ms_max[cause]);
    return pause->last_ms;
}
