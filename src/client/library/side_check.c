/* Runs GET /readyz on a thread of its own. See side_check.h. */
#include "client/library/side_check.h"

#include "base/clock.h"
#include "base/thread.h"

#include <stdio.h>
#include <stdlib.h>

/* A node with a full disk still serves reads, and forwards writes. */
#define TARGET "/readyz?exclude=no_space"

struct side_check {
    struct thread thread;
    struct exchange *exchange;
    char endpoint[ENDPOINT_BYTES_MAX];
    bool is_pending;
    atomic_bool has_ended; /* The thread owns `exchange` and `result` until it sets this */
    struct side_check_result result;
};

struct side_check *side_check_open(const struct exchange *model, const char *endpoint)
{
    struct side_check *check = calloc(1, sizeof(*check));
    if (check == NULL) {
        return NULL;
    }
    if (exchange_open_second(model, &check->exchange) != 0) {
        free(check);
        return NULL;
    }
    check->thread.blocks_signals = true;
    snprintf(check->endpoint, sizeof(check->endpoint), "%s", endpoint);
    return check;
}

void side_check_close(struct side_check *check)
{
    if (check == NULL) {
        return;
    }
    exchange_cancel(check->exchange);
    thread_join(&check->thread);
    exchange_close(check->exchange);
    free(check);
}

static void request_run(void *context)
{
    struct side_check *check = context;
    const struct exchange_request request = {.method = "GET",
                                             .endpoint = check->endpoint,
                                             .target = TARGET,
                                             .timeout_ms = SIDE_CHECK_TIMEOUT_MS,
                                             .connect_timeout_ms = SIDE_CHECK_TIMEOUT_MS,
                                             .is_anonymous = true};
    exchange_run(check->exchange, &request, &check->result.answer);
    exchange_answer_free(&check->result.answer);
    check->has_ended = true;
}

void side_check_begin(struct side_check *check)
{
    if (check->is_pending) {
        return;
    }
    check->is_pending = true;
    check->has_ended = false;
    check->result = (struct side_check_result){.began_ms = clock_now_ms(),
                                               .answer.failure = EXCHANGE_NO_MEMORY};
    if (thread_start(&check->thread, "tierkv check", request_run, check) != 0) {
        check->has_ended = true;
    }
}

bool side_check_is_pending(const struct side_check *check)
{
    return check != NULL && check->is_pending;
}

bool side_check_take(struct side_check *check, struct side_check_result *ret_result)
{
    if (!side_check_is_pending(check) || !check->has_ended) {
        return false;
    }
    thread_join(&check->thread);
    check->is_pending = false;
    *ret_result = check->result;
    return true;
}
