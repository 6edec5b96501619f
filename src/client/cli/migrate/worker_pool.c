/* A pool of worker threads that send requests to etcd and to the cluster in parallel. The caller's
 * thread acts as the first worker. The other workers open their connections when they are first
 * needed. */
#include "client/cli/migrate/worker_pool.h"

#include "base/container.h"
#include "base/thread.h"
#include "client/cli/identity.h"
#include "client/cli/migrate/etcd.h"
#include "client/cli/migrate/retry.h"
#include "client/library/call.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define WORKERS_MAX 32

struct worker_pool_worker {
    struct worker_pool *pool;
    struct thread thread;
    struct tierkv_client *client;
    struct etcd *etcd;
    enum source_status status;
    char error[1024];
};

struct worker_pool {
    const struct cli *cli;
    struct source *teller;
    struct worker_pool_worker workers[WORKERS_MAX];
    worker_pool_job job;
    void *context;
    size_t n;
    atomic_size_t next;
};

struct worker_pool *worker_pool_open(const struct cli *cli, struct source *etcd,
                                     struct source *teller)
{
    struct worker_pool *pool = calloc(1, sizeof(*pool));
    if (pool != NULL) {
        pool->cli = cli;
        pool->teller = teller;
        pool->workers[0] = (struct worker_pool_worker){
            .pool = pool, .client = cli->client, .etcd = container_of(etcd, struct etcd, source)};
    }
    return pool;
}

void worker_pool_close(struct worker_pool *pool)
{
    for (size_t i = 1; pool != NULL && i < WORKERS_MAX; i++) {
        tierkv_client_close(pool->workers[i].client);
        source_close(pool->workers[i].etcd != NULL ? &pool->workers[i].etcd->source : NULL);
    }
    free(pool);
}

/* ---- Sending one worker's requests ---- */

enum source_status worker_pool_fail(struct worker_pool_worker *worker, enum source_status status,
                                    const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(worker->error, sizeof(worker->error), format, arguments);
    va_end(arguments);
    return status;
}

bool worker_pool_says(const struct worker_pool_worker *worker, const char *text)
{
    return strstr(worker->error, text) != NULL;
}

static enum source_status cluster_ask(struct worker_pool_worker *worker, const char *path,
                                      const char *body, const struct splitter_reader *reader,
                                      json_t **ret_root)
{
    struct exchange_answer answer;
    char target[64];
    const bool grants = strcmp(path, "lease/grant") == 0;
    snprintf(target, sizeof(target), "/v3/%s", path);
    const struct call call = {.method = "POST",
                              .target = target,
                              .content_type = "application/json",
                              .body = body,
                              .body_len = strlen(body),
                              .write = grants,
                              .anywhere = grants};
    const int error = call_run(worker->client, &call, &answer);
    if (error != 0) {
        return worker_pool_fail(worker, retry_helps(error) ? SOURCE_AGAIN : SOURCE_REFUSED,
                                "%s: %s", path, tierkv_client_error_text(worker->client));
    }
    *ret_root = etcd_answer_load(answer.body, answer.body_len, reader);
    exchange_answer_free(&answer);
    if (*ret_root == NULL) {
        return worker_pool_fail(worker, SOURCE_REFUSED, "%s: the answer is no JSON", path);
    }
    return SOURCE_OK;
}

static enum source_status side_ask(struct worker_pool_worker *worker, enum worker_side side,
                                   const char *path, const char *body,
                                   const struct splitter_reader *reader, json_t **ret_root)
{
    if (side == WORKER_SIDE_CLUSTER) {
        return cluster_ask(worker, path, body, reader, ret_root);
    }
    worker->etcd->reader = reader;
    const enum source_status status = etcd_ask(worker->etcd, path, body, 0, ret_root);
    worker->etcd->reader = NULL;
    if (status != SOURCE_OK) {
        return worker_pool_fail(worker, status, "%s", worker->etcd->source.error);
    }
    return SOURCE_OK;
}

enum source_status worker_pool_ask(struct worker_pool_worker *worker, enum worker_side side,
                                   const char *path, const char *body, json_t **ret_root)
{
    return side_ask(worker, side, path, body, NULL, ret_root);
}

enum source_status worker_pool_list(struct worker_pool_worker *worker, enum worker_side side,
                                    const char *path, const struct splitter_reader *reader)
{
    json_t *root = NULL;
    const enum source_status status = side_ask(worker, side, path, "{}", reader, &root);
    json_decref(root);
    return status;
}

/* ---- Running jobs on the worker threads ---- */

static void worker_run(void *context)
{
    struct worker_pool_worker *worker = context;
    struct worker_pool *pool = worker->pool;
    worker->status = SOURCE_OK;
    for (size_t i = atomic_fetch_add(&pool->next, 1); i < pool->n;
         i = atomic_fetch_add(&pool->next, 1)) {
        worker->status = pool->job(worker, pool->context, i);
        if (worker->status != SOURCE_OK) {
            atomic_store(&pool->next, pool->n);
        }
    }
}

/* Gives a worker its own connections. They use the first worker's credentials, and the same author
 * name for writes in the history. Returns false if out of memory. */
static bool worker_prepare(struct worker_pool *pool, struct worker_pool_worker *worker)
{
    const struct cli *cli = pool->cli;
    worker->pool = pool;
    worker->thread.blocks_signals = true;
    if ((worker->client == NULL &&
         identity_client_open(cli, cli->endpoints, cli->timeout_ms, &worker->client) != 0) ||
        !etcd_imitate(pool->workers[0].etcd, &worker->etcd)) {
        return false;
    }
    worker->client->wait_tell = NULL;
    memcpy(worker->client->by, cli->client->by, sizeof(worker->client->by));
    return true;
}

enum source_status worker_pool_run(struct worker_pool *pool, size_t n, worker_pool_job job,
                                   void *context)
{
    struct worker_pool_worker *workers = pool->workers;
    size_t n_workers = 1;
    pool->job = job;
    pool->context = context;
    pool->n = n;
    atomic_store(&pool->next, 0);
    /* A worker that cannot be started is not an error: the jobs only take longer. */
    while (n_workers < n && n_workers < WORKERS_MAX && worker_prepare(pool, &workers[n_workers]) &&
           thread_start(&workers[n_workers].thread, "tierkv copy", worker_run,
                        &workers[n_workers]) == 0) {
        n_workers++;
    }
    worker_run(workers);
    const struct worker_pool_worker *worst = workers;
    for (size_t i = 1; i < n_workers; i++) {
        thread_join(&workers[i].thread);
        worst = workers[i].status > worst->status ? &workers[i] : worst;
    }
    if (worst->status != SOURCE_OK) {
        return source_fail(pool->teller, worst->status, "%s", worst->error);
    }
    return SOURCE_OK;
}
