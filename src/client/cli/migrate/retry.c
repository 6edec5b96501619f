/* Retries with exponential backoff for imports and exports, and the signal handling that lets the
 * user stop them. */
#include "client/cli/migrate/retry.h"

#include "client/cli/cli.h"

#include <signal.h>

#define PAUSE_MS_MIN 10
#define PAUSE_MS_MAX 1000
/* An outage is reported to the user only after it has lasted this long. */
#define TELL_MS  1000
#define FIRST_MS 1000

static volatile sig_atomic_t ended;

static void on_signal(int signal)
{
    ended = signal;
}

void migrate_end_on_signals(void)
{
    /* SA_RESTART is not set, so that a signal interrupts blocking calls. */
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

bool migrate_is_ended(void)
{
    return ended != 0;
}

void migrate_resume(void)
{
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    ended = 0;
}

void migrate_signal_raise(void)
{
    if (ended != 0) {
        raise(ended);
    }
}

void migrate_pause(uint64_t ms)
{
    const struct timespec pause = {.tv_sec = (time_t)(ms / 1000),
                                   .tv_nsec = (long)(ms % 1000) * 1000000};
    if (!migrate_is_ended()) {
        nanosleep(&pause, NULL);
    }
}

struct retry retry_make(const char *who, const char *endpoints, uint64_t most_ms)
{
    struct retry retry = {.who = who, .most_ms = most_ms, .n_endpoints = 1};
    for (const char *c = endpoints; c != NULL && *c != '\0'; c++) {
        retry.n_endpoints += *c == ',';
    }
    return retry;
}

void retry_limit(struct retry *retry, uint64_t most_ms)
{
    retry->most_ms = most_ms;
    retry->began_ms = 0;
}

bool retry_wait(struct retry *retry, const char *why)
{
    uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (retry->began_ms == 0) {
        retry->began_ms = now_ms;
        retry->pause_ms = PAUSE_MS_MIN;
        retry->n_failures = 0;
    }
    const bool has_tried_all = ++retry->n_failures >= retry->n_endpoints;
    uint64_t lasted_ms = now_ms - retry->began_ms;
    uint64_t most_ms = retry->met ? retry->most_ms : FIRST_MS;
    if (migrate_is_ended() || (most_ms != 0 && lasted_ms >= most_ms && has_tried_all)) {
        return false;
    }
    if (lasted_ms >= TELL_MS && !retry->told) {
        retry->told = true;
        fprintf(stderr, "tierkv: %s does not answer: %s; the copy waits for it\n", retry->who, why);
    }
    migrate_pause(retry->pause_ms);
    retry->pause_ms = 2 * retry->pause_ms < PAUSE_MS_MAX ? 2 * retry->pause_ms : PAUSE_MS_MAX;
    return true;
}

void retry_reset(struct retry *retry)
{
    if (retry->told) {
        fprintf(stderr, "tierkv: %s answers again\n", retry->who);
    }
    retry->met = true;
    retry->told = false;
    retry->began_ms = 0;
}

bool retry_helps(int status)
{
    return status == TIERKV_UNREACHABLE || status == TIERKV_TIMEOUT ||
           status == TIERKV_UNAVAILABLE || status == TIERKV_OUTCOME_UNKNOWN;
}
