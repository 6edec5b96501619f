/* A "lookout" is a thread that long-polls /watch until a prefix or key changes. The main thread
 * "arms" it to start the polling. After a change, this host is "busy" applying it until the main
 * thread arms the lookout again.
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

/* The duration of a long poll. It is short, because a hanging node is noticed only when its
 * response is overdue. */
#define WAIT_MS 3000
#define TELL_MS 1000
/* While the host is applying a change, it tells the node at this interval that it is still busy.
 * Must be below the time after which the server counts a host as silent (HOST_COUNTS_SILENCE_MS).
 */
#define BUSY_MS 10000

struct lookout {
    struct tierkv_client *client;
    const char *prefix;
    bool is_key;
    struct standing *standing;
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
static int poll_run(struct lookout *lookout, const char *query, uint64_t wait_ms, json_t **ret_root)
{
    char *target =
        endpoint_key_target(lookout->is_key ? "/watch?key=" : "/watch?prefix=", lookout->prefix,
                            strlen(lookout->prefix), query);

    char *header = standing_header(lookout->standing, lookout->read, lookout->busy_ms);
    const struct call call = {
        .method = "GET", .target = target, .header = header, .wait_ms = wait_ms};
    int status = TIERKV_NO_MEMORY;
    if (target != NULL && header != NULL) {
        status = call_write(lookout->client, &call, ret_root);
    }
    free(header);
    free(target);
    return status;
}

/* Runs one long poll. Returns true if it succeeded and found no change. */
static bool poll_is_quiet(struct lookout *lookout)
{
    char query[80];
    const uint64_t wait_ms = session_limit_wait(lookout->client->session, WAIT_MS);
    snprintf(query, sizeof(query), "&values=false&wait=%" PRIu64 "ms&after=%" PRIu64, wait_ms,
             lookout->after);
    json_t *root = NULL;
    lookout->read = lookout->after;
    lookout->busy_ms = 0;
    lookout->status = poll_run(lookout, query, wait_ms, &root);
    lookout->after = row_number(root, "revision");
    const json_t *events = json_object_get(root, "events");
    const bool is_quiet = json_is_array(events) && json_array_size(events) == 0;
    if (json_array_size(events) > 0) {
        lookout->change =
            row_number(json_array_get(events, json_array_size(events) - 1), "revision");
    }
    if (lookout->status == 0) {
        lookout->answered_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
    json_decref(root);
    return is_quiet;
}

bool lookout_tell(const struct cli *cli, const char *endpoints, const char *prefix, bool is_key,
                  struct standing *standing)
{
    struct lookout once = {.prefix = prefix, .is_key = is_key, .standing = standing};
    if (identity_client_open(cli, endpoints, TELL_MS, &once.client) != 0) {
        return false;
    }
    spread_apply(cli, once.client);
    once.client->rotation.is_patient = false;
    json_t *root = NULL;
    const int status = poll_run(&once, "&values=false&wait=0ms", 0, &root);
    json_decref(root);
    tierkv_client_close(once.client);
    return status == 0;
}

static void lookout_run(void *argument)
{
    struct lookout *lookout = argument;
    bool is_busy = false;
    while (thread_pause(&lookout->thread, is_busy ? BUSY_MS : THREAD_FOREVER)) {
        if (lookout->is_armed) {
            while (poll_is_quiet(lookout)) {
            }
            is_busy = lookout->status == 0;
            lookout->is_armed = false;
            supervisor_wake();
        } else if (is_busy) {
            json_t *root = NULL;
            lookout->busy_ms = cli_now_ms(CLOCK_MONOTONIC) - lookout->answered_ms;
            (void)poll_run(lookout, "&values=false&wait=0ms", 0, &root);
            json_decref(root);
        }
    }
}

struct lookout *lookout_open(const struct cli *cli, const char *prefix, bool is_key,
                             struct standing *standing)
{
    struct lookout *lookout = calloc(1, sizeof(*lookout));
    if (lookout == NULL) {
        return NULL;
    }
    lookout->prefix = prefix;
    lookout->is_key = is_key;
    lookout->standing = standing;
    lookout->thread.blocks_signals = true; /* The main thread handles all signals */
    if (identity_client_open(cli, cli->endpoints, cli->timeout_ms, &lookout->client) != 0 ||
        thread_start(&lookout->thread, "lookout", lookout_run, lookout) != 0) {
        tierkv_client_close(lookout->client);
        free(lookout);
        return NULL;
    }
    /* Changing the client is safe here, because the thread is idle until it is armed. */
    spread_apply(cli, lookout->client);
    return lookout;
}

bool lookout_close(struct lookout *lookout, const struct cli *cli)
{
    bool is_told = false;
    if (lookout != NULL) {
        tierkv_client_cancel(lookout->client);
        thread_stop(&lookout->thread);
        const char *endpoint = lookout->client->endpoints.texts[lookout->client->cursor];
        /* The endpoint with an explicit scheme. Without a scheme, a new client would use TLS
         * whenever --authority is given. */
        char url[ENDPOINT_BYTES_MAX + 8];
        snprintf(url, sizeof(url), "%s%s", endpoint_is_tls(endpoint) ? "" : "http://", endpoint);
        is_told = cli != NULL &&
                  lookout_tell(cli, url, lookout->prefix, lookout->is_key, lookout->standing);
        /* If this host takes part in a staged rollout and the node that it has been polling did not
         * get the final status report, try the other nodes too. The rollout counts a host that
         * exits without that report as failed. */
        if (cli != NULL && !is_told && *lookout->standing->trial.id != '\0') {
            is_told = lookout_tell(cli, cli->endpoints, lookout->prefix, lookout->is_key,
                                   lookout->standing);
        }
        tierkv_client_close(lookout->client);
        free(lookout);
    }
    return is_told;
}

void lookout_arm(struct lookout *lookout, uint64_t revision)
{
    if (lookout_rests(lookout)) {
        lookout->after = revision;
        lookout->is_armed = true;
        thread_wake(&lookout->thread);
    }
}

bool lookout_rests(const struct lookout *lookout)
{
    return !lookout->is_armed;
}

uint64_t lookout_change(const struct lookout *lookout)
{
    return lookout->change;
}

uint64_t lookout_answered_ms(const struct lookout *lookout)
{
    return lookout->answered_ms;
}

int lookout_report(struct lookout *lookout)
{
    if (!lookout_rests(lookout) || lookout->status == 0 || lookout->status == TIERKV_GONE) {
        return CLI_OK;
    }
    const int code = cli_exit_of(lookout->status);
    fprintf(stderr, "tierkv: cannot watch %s: %s\n", lookout->prefix,
            tierkv_client_error_text(lookout->client));
    lookout->status = 0;
    return code;
}
