/* Handles writes that fail while `tierbench replay` loads the keys. A permanent client error (4xx)
 * ends the replay at once. Other failures cause a warning, and end the replay if no write succeeds
 * for too long. */
#include "tierbench/replay/loading.h"

#include "tierbench/base/clock.h"
#include "tierbench/base/text.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* A warning is printed after this long without a successful write; longer than a leader election
 * takes. */
#define TOLD_SECONDS 3
/* Minimum time for which failed writes are retried when the keys are loaded for the first time. The
 * cluster may then still be starting. */
#define FIRST_PATIENCE_SECONDS 20

void replay_loading_advance(struct replay_loading *loading)
{
    loading->advanced_ns = clock_now_ns();
    loading->n = 0;
}

const char *replay_remedy(int status)
{
    switch (status) {
    case 401:
    case 403:
        return " replay sends no credentials: measure a cluster that needs none.";
    case 413:
        return " Raise max-value-bytes of the nodes, or give a smaller --value-bytes.";
    case 400:
    case 404:
    case 405:
        return " Check that --http names ports of TierKV without TLS.";
    case 507:
        return " The nodes have no room: give fewer --keys or a smaller --value-bytes.";
    default:
        return "";
    }
}

static bool is_final(int status)
{
    return status >= 400 && status < 500 && status != 408 && status != 429;
}

static void note_refusal(struct replay_loading *loading, const char *address, int status)
{
    size_t i = 0;

    while (i < loading->n && loading->refusals[i].address != address) {
        i++;
    }
    assert(i < REPLAY_TARGETS_MAX);
    loading->refusals[i].address = address;
    loading->refusals[i].status = status;
    loading->n += i == loading->n;
}

static void list_refusals(const struct replay_loading *loading, char text[REPLAY_FAILURE_BYTES])
{
    text[0] = '\0';
    for (size_t i = 0; i < loading->n; i++) {
        size_t used = strlen(text);
        char answer[32] = "no answer";
        if (loading->refusals[i].status != 0) {
            text_format(answer, sizeof(answer), "status %d", loading->refusals[i].status);
        }
        text_format(text + used, REPLAY_FAILURE_BYTES - used, "%s%s from %s", i > 0 ? ", " : "",
                    answer, loading->refusals[i].address);
    }
}

void replay_loading_refused(struct replay_loading *loading, struct replay *replay,
                            const char *address, int status, size_t bytes)
{
    double seconds = (double)(clock_now_ns() - loading->advanced_ns) / NS_PER_SECOND;
    double patience_seconds =
        fmax(2 * replay->options->timeout, replay->round == 0 ? FIRST_PATIENCE_SECONDS : 0);
    char refusals[REPLAY_FAILURE_BYTES], why[REPLAY_FAILURE_BYTES];

    note_refusal(loading, address, status);
    list_refusals(loading, refusals);
    if (is_final(status)) {
        text_format(why, sizeof(why), "%s refused a value of %s with status %d.%s", address,
                    text_count(bytes, "byte").text, status, replay_remedy(status));
        replay_fail(replay, "loading", why);
    } else if (seconds >= patience_seconds) {
        text_format(why, sizeof(why), "no key was written for %.1f s: %s.%s", seconds, refusals,
                    replay_remedy(status));
        replay_fail(replay, "loading", why);
    } else if (seconds >= TOLD_SECONDS && !atomic_exchange(&replay->told_of_waiting, true)) {
        text_format(why, sizeof(why), "%s; trying for up to %g s", refusals, patience_seconds);
        replay_warn("loading", why);
    }
}
