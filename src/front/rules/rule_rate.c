/* Keeps one token bucket for each team that changes rules. See rule_rate.h. */
#include "front/rules/rule_rate.h"

#include "base/clock.h"
#include "runtime/log.h"
#include "runtime/metrics.h"
#include "security/throttle.h"

#include <stdlib.h>
#include <string.h>

/* A team has at most 100 rules. So a script can try, remove and set all of them, and do that twice,
 * without waiting. */
#define BURST           600
#define INTERVAL_US     500000
#define LOG_INTERVAL_US 10000000

struct rule_rate {
    pthread_mutex_t mutex; /* Guards the other fields */
    struct throttle *throttle;
    uint64_t silent_until_us;
};

struct rule_rate *rule_rate_new(void)
{
    struct rule_rate *rate = calloc(1, sizeof(*rate));

    if (rate == NULL || (rate->throttle = throttle_new(BURST, INTERVAL_US)) == NULL) {
        free(rate);
        return NULL;
    }
    pthread_mutex_init(&rate->mutex, NULL);
    return rate;
}

void rule_rate_free(struct rule_rate *rate)
{
    if (rate != NULL) {
        pthread_mutex_destroy(&rate->mutex);
        throttle_free(rate->throttle);
        free(rate);
    }
}

unsigned rule_rate_take(struct rule_rate *rate, const char *role)
{
    pthread_mutex_lock(&rate->mutex);
    const uint64_t now_us = clock_now_us();
    const uint64_t wait_us = throttle_wait_us(rate->throttle, role, strlen(role), now_us);
    if (wait_us == 0) {
        throttle_count(rate->throttle, role, strlen(role), now_us);
    } else if (now_us >= rate->silent_until_us) {
        rate->silent_until_us = now_us + LOG_INTERVAL_US;
        log_warning("a team changes its rules too often", LOG_TEXT("team", role));
    }
    pthread_mutex_unlock(&rate->mutex);
    metrics_add(METRIC_RULE_CHANGES_LIMITED, wait_us > 0);
    return (unsigned)((wait_us + 999999) / 1000000);
}
