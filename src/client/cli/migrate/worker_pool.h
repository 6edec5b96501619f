/* A pool of worker threads that run many small jobs in parallel, so that their network round trips
 * overlap.
 *
 * Each worker has its own connections to etcd and to the cluster, and uses etcd's JSON API for
 * both. The threads exist only during worker_pool_run().
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_WORKER_POOL_H
#define TIERKV_CLIENT_CLI_MIGRATE_WORKER_POOL_H

#include "client/cli/migrate/source.h"

#include <jansson.h>

enum worker_side { WORKER_SIDE_CLUSTER, WORKER_SIDE_ETCD };

struct worker_pool;
struct worker_pool_worker;

typedef enum source_status (*worker_pool_job)(struct worker_pool_worker *worker, void *context,
                                              size_t i);

/* Creates a pool. The first worker borrows cli->client and `etcd`, and the other workers use the
 * same credentials. worker_pool_run() stores its error messages in `teller`. Returns NULL if out of
 * memory. */
struct worker_pool *worker_pool_open(const struct cli *cli, struct source *etcd,
                                     struct source *teller);
/* Closes the workers' own connections, and frees the pool. `pool` may be NULL. */
void worker_pool_close(struct worker_pool *pool);

/* Calls `job` for each i below n, in any order and on any thread. After a failure no further job
 * begins. */
enum source_status worker_pool_run(struct worker_pool *pool, size_t n, worker_pool_job job,
                                   void *context);

/* Sends a job's POST request for /v3/`path` to the given store. On success, *ret_root is the
 * response as parsed by etcd_answer_load(). The caller releases it with json_decref(). */
enum source_status worker_pool_ask(struct worker_pool_worker *worker, enum worker_side side,
                                   const char *path, const char *body, json_t **ret_root);
/* Like worker_pool_ask() for a request without parameters, whose response has a long list. Passes
 * the list's elements to the reader. */
enum source_status worker_pool_list(struct worker_pool_worker *worker, enum worker_side side,
                                    const char *path, const struct splitter_reader *reader);
/* Stores the job's error message in the worker. Returns `status`. */
__attribute__((format(printf, 3, 4))) enum source_status
worker_pool_fail(struct worker_pool_worker *worker, enum source_status status, const char *format,
                 ...);
/* Returns whether the worker's last error message contains `text`. */
bool worker_pool_says(const struct worker_pool_worker *worker, const char *text);

#endif
