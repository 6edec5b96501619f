/* See lookout.h. The thread owns all fields while `is_armed`, and the main thread otherwise. */
#include "cli/delivery/lookout.h"

#include "cli/delivery/supervisor.h"
#include "cli/identity.h"
#include "client/call.h"
#include "client/row.h"

#include <inttypes.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* A hanging node is noticed only when its answer is overdue. */
#define WAIT_MS 3000

struct lookout {
    struct tierkv_client *client;
    const char *prefix;
    pthread_t thread;
    sem_t go;
    atomic_bool is_armed;
    uint64_t after;
    int status;
};

static bool poll_is_quiet(struct lookout *lookout)
{
    char query[80];
    snprintf(query, sizeof(query), "&values=false&wait=%dms&after=%" PRIu64, WAIT_MS,
             lookout->after);
    char *target =
        endpoint_key_target("/watch?prefix=", lookout->prefix, strlen(lookout->prefix), query);
    const struct call call = {.method = "GET", .target = target, .wait_ms = WAIT_MS};
    json_t *root = NULL;
    lookout->status = target != NULL ? call_write(lookout->client, &call, &root) : TIERKV_NO_MEMORY;
    lookout->after = row_number(root, "revision");
    const json_t *events = json_object_get(root, "events");
    const bool is_quiet = json_is_array(events) && json_array_size(events) == 0;
    json_decref(root);
    free(target);
    return is_quiet;
}

static void *lookout_run(void *argument)
{
    struct lookout *lookout = argument;
    while (!exchange_cancelled(lookout->client->exchange)) {
        if (sem_wait(&lookout->go) == 0 && lookout->is_armed) {
            while (poll_is_quiet(lookout)) {
            }
            lookout->is_armed = false;
            supervisor_wake();
        }
    }
    return NULL;
}

struct lookout *lookout_open(const struct cli *cli, const char *prefix)
{
    struct lookout *lookout = calloc(1, sizeof(*lookout));
    if (lookout == NULL) {
        return NULL;
    }
    lookout->prefix = prefix;
    sem_init(&lookout->go, 0, 0);
    sigset_t all, mask; /* Signals are for the main thread */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &mask);
    if (identity_client_open(cli, cli->endpoints, cli->timeout_ms, &lookout->client) != 0 ||
        pthread_create(&lookout->thread, NULL, lookout_run, lookout) != 0) {
        tierkv_client_close(lookout->client);
        free(lookout);
        lookout = NULL;
    }
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    return lookout;
}

void lookout_close(struct lookout *lookout)
{
    if (lookout != NULL) {
        tierkv_client_cancel(lookout->client);
        sem_post(&lookout->go);
        pthread_join(lookout->thread, NULL);
        sem_destroy(&lookout->go);
        tierkv_client_close(lookout->client);
        free(lookout);
    }
}

void lookout_arm(struct lookout *lookout, uint64_t revision)
{
    if (lookout_rests(lookout)) {
        lookout->after = revision;
        lookout->is_armed = true;
        sem_post(&lookout->go);
    }
}

bool lookout_rests(const struct lookout *lookout)
{
    return !lookout->is_armed;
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
