/* Logs and counts the checks that were too slow. See rule_overrun.h. */
#include "front/rules/rule_overrun.h"

#include "base/clock.h"
#include "document/tree/time_limit.h"
#include "runtime/log.h"
#include "runtime/metrics.h"

#include <errno.h>
#include <string.h>

#define LOG_INTERVAL_MS 10000

void rule_overrun_watch(const atomic_bool *stopping)
{
    if (!time_limit_open(stopping)) {
        log_warning("checks have no time limit: cannot create a timer",
                    LOG_TEXT("error", strerror(errno)));
    }
}

void rule_overrun_report(const char *rule, const char *team, const char *cause)
{
    static _Atomic uint64_t silent_until_ms;
    const uint64_t now_ms = clock_now_ms();
    uint64_t until_ms = silent_until_ms;

    metrics_add(METRIC_FORM_TOO_SLOW, 1);
    if (now_ms >= until_ms &&
        atomic_compare_exchange_strong(&silent_until_ms, &until_ms, now_ms + LOG_INTERVAL_MS)) {
        log_warning("a check was too slow, and its request is refused", LOG_TEXT("rule", rule),
                    LOG_TEXT("team", team), LOG_TEXT("cause", cause));
    }
}
