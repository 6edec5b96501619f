/* Runs many small jobs at once, so that they do not take a round trip each. Each hand is a thread with its own
 * connections to etcd and to the cluster. Both are asked with etcd's JSON API. Threads run only within crew_run(). */
#ifndef TIERKV_CLIENT_CLI_IMPORT_CREW_H
#define TIERKV_CLIENT_CLI_IMPORT_CREW_H

#include "client/cli/import/source.h"

#include <jansson.h>

enum side { SIDE_CLUSTER, SIDE_ETCD };

struct crew;
struct hand;

typedef enum source_status (*crew_job)(struct hand *hand, void *context, size_t i);

/* Borrows the cluster's client and `etcd`, and gives the other hands the same credentials. Failures are noted in
 * `teller`. NULL: out of memory. */
struct crew *crew_open(const struct cli *cli, struct source *etcd, struct source *teller);
/* `crew` may be NULL. */
void crew_close(struct crew *crew);

/* Calls `job` for each i below n, in any order and on any thread. After a failure no further job begins. */
enum source_status crew_run(struct crew *crew, size_t n, crew_job job, void *context);

/* For a job. `path` stands behind /v3/. Call json_decref() on *ret_root: see etcd_answer_load(). */
enum source_status hand_ask(struct hand *hand, enum side side, const char *path, const char *body,
                            json_t **ret_root);
/* Notes why the job fails. Returns `status`. */
__attribute__((format(printf, 3, 4))) enum source_status
hand_fail(struct hand *hand, enum source_status status, const char *format, ...);
/* Whether the last failure has this text. */
bool hand_says(const struct hand *hand, const char *text);

#endif
