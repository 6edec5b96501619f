/* Decides whether to repeat a request, and pauses before it. See patience.h. */
#include "client/cli/changes/patience.h"

#include "base/number.h"
#include "client/library/call.h"

#include <stdatomic.h>
#include <string.h>

/* How long a request is sent again. The cluster remembers an idempotency key for 5 minutes. */
#define PATIENCE_MS  240000
#define PAUSE_MS_MIN 100
#define PAUSE_MS_MAX 2000

/* Whether the same request may succeed later. A rate limit and slow checks are left to changes.c,
 * which tells the user or sends less. */
static bool is_worth_waiting(const struct tierkv_client *client, int status)
{
    return (status == TIERKV_UNAVAILABLE || status == TIERKV_TIMEOUT ||
            status == TIERKV_OUTCOME_UNKNOWN) &&
           strcmp(client->code, "quota_exceeded") != 0 && strcmp(client->code, "corrupt") != 0 &&
           strcmp(client->code, "result_forgotten") != 0 && strcmp(client->reason, "checks") != 0;
}

struct patience patience_begin(void)
{
    return (struct patience){.until_ms = cli_now_ms(CLOCK_MONOTONIC) + PATIENCE_MS,
                             .pause_ms = PAUSE_MS_MIN};
}

bool patience_waits(struct patience *patience, struct tierkv_client *client, int status)
{
    static atomic_bool has_told;
    if (!is_worth_waiting(client, status) ||
        cli_now_ms(CLOCK_MONOTONIC) + client->timeout_ms >= patience->until_ms) {
        return false;
    }
    if (!atomic_exchange(&has_told, true)) {
        fprintf(stderr, "tierkv: waiting: %s\n", tierkv_client_error_text(client));
    }
    call_sleep(client, patience->pause_ms);
    patience->pause_ms = number_min(2 * patience->pause_ms, PAUSE_MS_MAX);
    return true;
}
