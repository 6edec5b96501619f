/* Implements watches as a series of long polls. Each poll asks for the changes after the revision
 * of the last response. So no change is lost or delivered twice, whichever node responds.
 *
 * The polls are short, because their responses show that the node lives (lookout.h).
 *
 * The asynchronous watch has its own thread and client.
 */
#include "base/clock.h"
#include "base/number.h"
#include "base/thread.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define QUIET_MS_DEFAULT 30000
#define POLL_MS          2000
static_assert(POLL_MS <= LOOKOUT_POLL_MS_MAX);
/* The minimum time from the start of a failed poll to the start of the next. So a poll that fails
 * after a long wait is repeated at once. */
#define RETRY_MS 200

struct watch {
    struct tierkv_client *client;
    const struct tierkv_watch_options *options;
    tierkv_changed changed;
    void *context;
    uint64_t after;
    bool begun; /* True once `after` holds the revision from which to continue */
    /* A proxy has cut off the last poll, so the next one asks for an immediate response. Otherwise
     * `after` would never advance behind a proxy that cuts off every long poll. */
    bool was_cut;
    uint64_t quiet_left_ms; /* How much longer polls may wait before `changed` is called */
    int result;             /* The last return value of `changed`; not 0 ends the watch */
};

/* Returns how long the next poll waits. The first one only fetches the current revision. */
static uint64_t poll_wait_ms(const struct watch *watch)
{
    if (!watch->begun || watch->was_cut) {
        return 0;
    }
    return session_limit_wait(watch->client->session, number_min(watch->quiet_left_ms, POLL_MS));
}

static uint64_t quiet_ms(const struct tierkv_watch_options *options)
{
    return options->quiet_ms != 0 ? options->quiet_ms : QUIET_MS_DEFAULT;
}

static char *poll_target(const struct watch *watch, uint64_t wait_ms)
{
    char query[64];
    const int n = snprintf(query, sizeof(query), "&wait=%" PRIu64 "ms", wait_ms);
    if (watch->begun) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&after=%" PRIu64, watch->after);
    }
    return endpoint_key_target(watch->options->is_prefix ? "/watch?prefix=" : "/watch?key=",
                               watch->options->key, watch->options->key_len, query);
}

/* Parses the events of a response, advances the watch to `revision`, and calls the user's callback.
 */
static int events_tell(struct watch *watch, const json_t *events, uint64_t revision)
{
    size_t n = 0, i;
    struct tierkv_row *rows = calloc(json_array_size(events) + 1, sizeof(*rows));
    const json_t *event;
    int status = 0;

    if (rows == NULL) {
        return TIERKV_NO_MEMORY;
    }
    json_array_foreach(events, i, event)
    {
        status = row_read(event, &rows[n++]);
        if (status != 0) {
            goto done;
        }
    }
    watch->after = revision;
    watch->begun = true;
    watch->quiet_left_ms = quiet_ms(watch->options);
    watch->result = watch->changed(watch->context, rows, n, revision);
done:
    for (i = 0; i < n; i++) {
        row_close(&rows[i]);
    }
    free(rows);
    return status;
}

/* Runs one long poll, and passes its events to the callback. Returns 0 or a TIERKV_ code. */
static int poll_run(struct watch *watch)
{
    struct exchange_answer answer;
    const uint64_t wait_ms = poll_wait_ms(watch);

    int status =
        call_run_at(watch->client, poll_target(watch, wait_ms),
                    (struct call){.method = "GET", .anywhere = true, .wait_ms = wait_ms}, &answer);
    if (status != 0) {
        return status;
    }
    json_t *root = row_json_load(answer.body, answer.body_len);
    const json_t *events = json_object_get(root, "events");
    uint64_t revision = row_number(root, "revision");
    watch->quiet_left_ms -= wait_ms;
    if (!json_is_array(events) || revision == 0) {
        status = TIERKV_PROTOCOL;
    } else if (json_array_size(events) > 0 || wait_ms == 0 || watch->quiet_left_ms == 0) {
        status = events_tell(watch, events, revision);
    } else {
        watch->after = revision;
    }
    json_decref(root);
    exchange_answer_free(&answer);
    if (status == 0) {
        return 0;
    }
    return call_fail(watch->client, status,
                     status == TIERKV_PROTOCOL ? "the answer has no list of events"
                                               : tierkv_strerror(status));
}

/* Whether the error is transient, so that another node or a later retry may succeed. */
static bool is_transient(int status)
{
    return status == TIERKV_UNREACHABLE || status == TIERKV_TIMEOUT || status == TIERKV_UNAVAILABLE;
}

int tierkv_watch(struct tierkv_client *client, const struct tierkv_watch_options *options,
                 tierkv_changed changed, void *context)
{
    struct watch watch = {.client = client,
                          .options = options,
                          .changed = changed,
                          .context = context,
                          .after = options->after != TIERKV_AFTER_START ? options->after : 0,
                          .begun = options->after != 0,
                          .quiet_left_ms = quiet_ms(options)};
    bool answered = false;

    if (!options->is_prefix && call_key_check(client, options->key_len) != 0) {
        return TIERKV_INVALID;
    }
    while (watch.result == 0) {
        const uint64_t began_ms = clock_now_ms();
        int status = poll_run(&watch);
        answered = answered || status == 0;
        watch.was_cut = status != 0 && client->was_cut && !watch.was_cut;
        if (status != 0 && !((answered || watch.was_cut) && is_transient(status))) {
            return status;
        }
        const uint64_t took_ms = clock_now_ms() - began_ms;
        if (status != 0 && took_ms < RETRY_MS) {
            call_wait_tell(client);
            call_sleep(client, RETRY_MS - took_ms);
        }
    }
    return watch.result;
}

/* ---- The asynchronous watch ---- */

struct tierkv_watcher {
    struct thread thread;
    struct tierkv_client *client;
    struct tierkv_watch_options options;
    tierkv_changed changed;
    void (*ended)(void *context, int result, const char *text);
    void *context;
    char key[];
};

static void watcher_run(void *argument)
{
    struct tierkv_watcher *watcher = argument;
    int result =
        tierkv_watch(watcher->client, &watcher->options, watcher->changed, watcher->context);
    if (!exchange_cancelled(watcher->client->exchange) && watcher->ended != NULL) {
        watcher->ended(watcher->context, result, tierkv_client_error_text(watcher->client));
    }
}

int tierkv_watch_start_secure(const struct tierkv_client_options *client_options,
                              const struct tierkv_security *security,
                              const struct tierkv_watch_options *options, tierkv_changed changed,
                              void (*ended)(void *context, int result, const char *text),
                              void *context, struct tierkv_watcher **ret_watcher)
{
    struct tierkv_watcher *watcher = calloc(1, sizeof(*watcher) + options->key_len + 1);
    if (watcher == NULL) {
        return TIERKV_NO_MEMORY;
    }
    watcher->options = *options;
    watcher->changed = changed;
    watcher->ended = ended;
    watcher->context = context;
    if (options->key_len > 0) {
        memcpy(watcher->key, options->key, options->key_len);
    }
    watcher->options.key = watcher->key;
    int status = tierkv_client_open_secure(client_options, security, &watcher->client);
    if (status == 0 && thread_start(&watcher->thread, "tierkv watch", watcher_run, watcher) != 0) {
        status = TIERKV_NO_MEMORY;
    }
    if (status != 0) {
        tierkv_client_close(watcher->client);
        free(watcher);
        return status;
    }
    *ret_watcher = watcher;
    return 0;
}

int tierkv_watch_start(const struct tierkv_client_options *client_options,
                       const struct tierkv_watch_options *options, tierkv_changed changed,
                       void (*ended)(void *context, int result, const char *text), void *context,
                       struct tierkv_watcher **ret_watcher)
{
    return tierkv_watch_start_secure(client_options, NULL, options, changed, ended, context,
                                     ret_watcher);
}

void tierkv_watch_stop(struct tierkv_watcher *watcher)
{
    if (watcher == NULL) {
        return;
    }
    tierkv_client_cancel(watcher->client);
    thread_join(&watcher->thread);
    tierkv_client_close(watcher->client);
    free(watcher);
}
