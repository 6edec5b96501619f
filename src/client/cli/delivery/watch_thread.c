/* A watch thread long-polls /watch until a prefix or key changes. The main thread "arms" it to
 * start the polling. After a change, this host is "busy" applying it until the main thread arms the
 * watch thread again.
 *
 * The thread owns the fields of its struct while `is_armed` is set, and the main thread owns them
 * otherwise. There is one exception: after a successful poll the thread keeps using `client`, to
 * report that the host is busy.
 */
#include "client/cli/delivery/watch_thread.h"

#include "base/thread.h"
#include "client/cli/delivery/spread.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/identity.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* The duration of a long poll. Each poll shows the host that its node lives, and shows a rollout
 * that the host lives. */
#define WAIT_MS LOOKOUT_POLL_MS_MAX
#define TELL_MS 1000
/* While the host is applying a change, it tells the node at this interval that it is still busy.
 * Must be below the time after which the server counts a host as silent (HOST_COUNTS_SILENCE_MS).
 */
#define BUSY_MS 10000

struct watch_thread {
    struct tierkv_client *client;
    const char *prefix;
    bool is_key;
    struct host_status *host_status;
    struct thread thread;
    atomic_bool is_armed;
    /* The revision of the last change, and the time of the last response. Any thread may read them.
     */
    _Atomic uint64_t change, answered_ms;
    uint64_t after;
    /* The revision after which the poll waits for changes, and how long the host has been busy.
     * Both are sent in each poll's header. Only the polling thread uses them. */
    uint64_t read, busy_ms;

    int status;
};

/* Sends one /watch request, with the host's status in a header. Returns 0 or a TIERKV_ code. */
static int poll_run(struct watch_thread *watch_thread, const char *query, uint64_t wait_ms,
                    json_t **ret_root)
{
    char *target = endpoint_key_target(watch_thread->is_key ? "/watch?key=" : "/watch?prefix=",
                                       watch_thread->prefix, strlen(watch_thread->prefix), query);

    char *header =
        host_status_header(watch_thread->host_status, watch_thread->read, watch_thread->busy_ms);
    const struct call call = {
        .method = "GET", .target = target, .header = header, .wait_ms = wait_ms};
    int status = TIERKV_NO_MEMORY;
    if (target != NULL && header != NULL) {
        status = call_write(watch_thread->client, &call, ret_root);
    }
    free(header);
    free(target);
    return status;
}

/* Runs one long poll. Returns true if it succeeded and found no change. */
static bool poll_is_quiet(struct watch_thread *watch_thread)
{
    char query[80];
    const uint64_t wait_ms = session_limit_wait(watch_thread->client->session, WAIT_MS);
    snprintf(query, sizeof(query), "&values=false&wait=%" PRIu64 "ms&after=%" PRIu64, wait_ms,
             watch_thread->after);
    json_t *root = NULL;
    watch_thread->read = watch_thread->after;
    watch_thread->busy_ms = 0;
    watch_thread->status = poll_run(watch_thread, query, wait_ms, &root);
    watch_thread->after = row_number(root, "revision");
    const json_t *events = json_object_get(root, "events");
    const bool is_quiet = json_is_array(events) && json_array_size(events) == 0;
    if (json_array_size(events) > 0) {
        watch_thread->change =
            row_number(json_array_get(events, json_array_size(events) - 1), "revision");
    }
    if (watch_thread->status == 0) {
        watch_thread->answered_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
    json_decref(root);
    return is_quiet;
}

bool watch_thread_tell(const struct cli *cli, const char *endpoints, const char *prefix,
                       bool is_key, struct host_status *host_status)
{
    struct watch_thread once = {.prefix = prefix, .is_key = is_key, .host_status = host_status};
    if (identity_client_open(cli, endpoints, TELL_MS, &once.client) != 0) {
        return false;
    }
    spread_apply(cli, once.client);
    once.client->rotation.is_patient = false;
    const int status = poll_run(&once, "&values=false&wait=0ms", 0, NULL);
    tierkv_client_close(once.client);
    return status == 0;
}

static void watch_thread_run(void *argument)
{
    struct watch_thread *watch_thread = argument;
    bool is_busy = false;
    while (thread_pause(&watch_thread->thread, is_busy ? BUSY_MS : THREAD_FOREVER)) {
        if (watch_thread->is_armed) {
            while (poll_is_quiet(watch_thread)) {
            }
            is_busy = watch_thread->status == 0;
            watch_thread->is_armed = false;
            supervisor_wake();
        } else if (is_busy) {
            watch_thread->busy_ms = cli_now_ms(CLOCK_MONOTONIC) - watch_thread->answered_ms;
            (void)poll_run(watch_thread, "&values=false&wait=0ms", 0, NULL);
        }
    }
}

struct watch_thread *watch_thread_open(const struct cli *cli, const char *prefix, bool is_key,
                                       struct host_status *host_status)
{
    struct watch_thread *watch_thread = calloc(1, sizeof(*watch_thread));
    if (watch_thread == NULL) {
        return NULL;
    }
    watch_thread->prefix = prefix;
    watch_thread->is_key = is_key;
    watch_thread->host_status = host_status;
    watch_thread->thread.blocks_signals = true; /* The main thread handles all signals */
    if (identity_client_open(cli, cli->endpoints, cli->timeout_ms, &watch_thread->client) != 0 ||
        thread_start(&watch_thread->thread, "watch thread", watch_thread_run, watch_thread) != 0) {
        tierkv_client_close(watch_thread->client);
        free(watch_thread);
        return NULL;
    }
    /* Changing the client is safe here, because the thread is idle until it is armed. */
    spread_apply(cli, watch_thread->client);
    return watch_thread;
}

bool watch_thread_close(struct watch_thread *watch_thread, const struct cli *cli)
{
    bool is_told = false;
    if (watch_thread != NULL) {
        tierkv_client_cancel(watch_thread->client);
        thread_stop(&watch_thread->thread);
        const char *endpoint = watch_thread->client->endpoints.texts[watch_thread->client->cursor];
        /* The endpoint with an explicit scheme. Without a scheme, a new client would use TLS
         * whenever --authority is given. */
        const struct endpoint_url url = endpoint_url(endpoint);
        is_told = cli != NULL && watch_thread_tell(cli, url.text, watch_thread->prefix,
                                                   watch_thread->is_key, watch_thread->host_status);
        /* If this host takes part in a staged rollout and the node that it has been polling did not
         * get the final status report, try the other nodes too. The rollout counts a host that
         * exits without that report as failed. */
        if (cli != NULL && !is_told && *watch_thread->host_status->trial.id != '\0') {
            is_told = watch_thread_tell(cli, cli->endpoints, watch_thread->prefix,
                                        watch_thread->is_key, watch_thread->host_status);
        }
        tierkv_client_close(watch_thread->client);
        free(watch_thread);
    }
    return is_told;
}

void watch_thread_arm(struct watch_thread *watch_thread, uint64_t revision)
{
    if (watch_thread_rests(watch_thread)) {
        watch_thread->after = revision;
        watch_thread->is_armed = true;
        thread_wake(&watch_thread->thread);
    }
}

bool watch_thread_rests(const struct watch_thread *watch_thread)
{
    return !watch_thread->is_armed;
}

uint64_t watch_thread_change(const struct watch_thread *watch_thread)
{
    return watch_thread->change;
}

uint64_t watch_thread_answered_ms(const struct watch_thread *watch_thread)
{
    return watch_thread->answered_ms;
}

int watch_thread_report(struct watch_thread *watch_thread)
{
    if (!watch_thread_rests(watch_thread) || watch_thread->status == 0 ||
        watch_thread->status == TIERKV_GONE) {
        return CLI_OK;
    }
    const int code = cli_exit_of(watch_thread->status);
    fprintf(stderr, "tierkv: cannot watch %s: %s\n", watch_thread->prefix,
            tierkv_client_error_text(watch_thread->client));
    watch_thread->status = 0;
    return code;
}
