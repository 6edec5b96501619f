/* Raises etcd's revision during an export, so that clients can move back from the cluster to etcd.
 *
 * These clients remember the cluster's revisions. A watch that resumes above etcd's revision
 * silently misses changes. A watch that resumes below it receives events of an unrelated history.
 * So the export does the following:
 *
 * - It writes a dummy key (the *tick* key) until etcd's revision is above the cluster's.
 * - It then compacts etcd, which cancels all such watches with an error.
 *
 * If etcd is too far behind, the export is refused. --no-raise skips both steps.
 *
 * Each key is copied before etcd's revision passes the revision that the key had in the cluster. A
 * client that waits for a lock looks for keys created before its own revision in the cluster, and
 * must still find them.
 */
#include "client/cli/migrate/etcd_target.h"

#include "base/container.h"
#include "base/number.h"
#include "base/progress.h"
#include "client/cli/migrate/summary.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The export raises etcd's revision by at most this much. Each revision costs etcd one write. */
#define GAP_MAX 100000
/* During --follow, etcd may fall this many revisions behind before its revision is raised. */
#define GAP_LEFT 200
/* The most dummy writes in one batch. Leases are renewed between batches. */
#define STEP_N 1000

static enum source_status tick_put(struct worker_pool_worker *worker, void *context, size_t)
{
    json_t *root = NULL;
    const enum source_status status =
        worker_pool_ask(worker, WORKER_SIDE_ETCD, "kv/put", context, &root);
    json_decref(root);
    return status;
}

/* Raises etcd's revision by writing the tick key up to `n` times, and then deleting it. The
 * deletion takes one more revision, and its response updates own->revision. */
static int ticks_write(struct etcd_target *own, size_t n)
{
    struct target *target = &own->target;
    char *body =
        row_json_take(json_pack("{so}", "key", row_base64_pack(own->tick, strlen(own->tick))));
    if (body == NULL) {
        return cli_no_memory();
    }
    const uint64_t before = own->revision;
    const enum source_status status = worker_pool_run(target->leases.pool, n, tick_put, body);
    int code = CLI_OK;
    if (status == SOURCE_OK) {
        retry_reset(&target->lease_retry);
    } else if (status != SOURCE_AGAIN || !retry_wait(&target->lease_retry, target->source->error)) {
        code = source_report(target->source, status);
    }
    const int deleted = etcd_target_report(own, etcd_target_ask(own, "kv/deleterange", body, NULL));
    free(body);
    for (size_t i = 1; i <= n + 1 && n > 0 && own->revision == before + n + 1; i++) {
        /* etcd's revision rose by exactly n + 1 (the dummy puts and the delete), so no other client
         * wrote in between. Record all these revisions as the export's own writes. */
        target_written_note(target, before + i);
    }
    return code != CLI_OK ? code : deleted;
}

static uint64_t gap_to(const struct etcd_target *own, uint64_t revision)
{
    return revision > own->revision ? revision - own->revision : 0;
}

/* Returns the revision that etcd must reach. An up-to-date watcher resumes at the cluster's latest
 * revision + 1. A compaction cancels only the watches below its revision, so that takes one more. */
static uint64_t revision_wanted(const struct source *source)
{
    return (source->head > source->revision ? source->head : source->revision) + 2;
}

/* Refuses the export if etcd is too far behind. `state` says what it has written. */
static int gap_check(const struct etcd_target *own, const char *state)
{
    const uint64_t gap = gap_to(own, revision_wanted(own->target.source));
    if (gap <= GAP_MAX + 2 || cli_copy_options.no_raise) {
        return CLI_OK;
    }
    return cli_fail(CLI_REFUSED,
                    "etcd's revision is too far below the cluster's to be raised, so watchers that "
                    "return would miss changes without an error. %s. Repeat this command with "
                    "--no-raise and restart all clients. Or first restore a snapshot of etcd "
                    "(3.5.10 or later):\n  etcdutl snapshot restore FILE --bump-revision %" PRIu64
                    " --mark-compacted",
                    state, gap);
}

int etcd_advance_begin(struct target *target)
{
    return gap_check(container_of(target, struct etcd_target, target), "Nothing was written");
}

int etcd_advance_idle(struct target *target, bool *ret_more)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    const uint64_t gap = gap_to(own, target->source->revision);
    *ret_more = gap > GAP_LEFT && gap <= GAP_MAX && !cli_copy_options.no_raise;
    if (!*ret_more) {
        return CLI_OK;
    }
    progress_show(0, 0, "export: etcd's revision is %" PRIu64 " behind", gap);
    const int code = ticks_write(own, number_min(gap - 1, STEP_N));
    progress_clear();
    return code;
}

/* Compacts etcd at `revision`. If etcd may hold keys outside the export, their history must not be
 * deleted, so the summary only advises the user to compact. */
static int compact_etcd(struct etcd_target *own, uint64_t revision)
{
    const struct target *target = &own->target;
    enum source_status status = SOURCE_REFUSED;
    if (target->source->prefix_len == 0 && target->n_extra == 0) {
        char body[48];
        snprintf(body, sizeof(body), "{\"revision\":\"%" PRIu64 "\"}", revision);
        if (target->cli->dry_run) {
            status = SOURCE_OK;
        } else {
            status = etcd_target_ask(own, "kv/compaction", body, NULL);
        }
    }
    if (status == SOURCE_AGAIN) {
        return etcd_target_report(own, status);
    }
    if (status == SOURCE_REFUSED) {
        summary_note("before watchers return, run etcdctl compact %" PRIu64, revision);
    } else { /* Compaction succeeded, or etcd was already compacted that far (SOURCE_ANEW) */
        summary_note("etcd %s compacted at revision %" PRIu64 ", so earlier watches are cancelled",
                     target->cli->dry_run ? "would be" : "is", revision);
    }
    return CLI_OK;
}

int etcd_advance_end(struct target *target)
{
    struct etcd_target *own = container_of(target, struct etcd_target, target);
    const uint64_t wanted = revision_wanted(target->source);
    summary_omit("earlier versions, users and roles, rules, Consul's services and sessions");
    if (cli_copy_options.no_raise) {
        summary_note("etcd's revision is not raised, so restart all clients");
        return CLI_OK;
    }
    summary_note("keys have new revisions, so restart clients that compare an earlier one, such as "
                 "leaders of elections");
    int code = CLI_OK;
    if (!target->cli->dry_run) {
        code = ticks_write(own, 0);
    }
    if (code != CLI_OK) {
        return code;
    }
    code = gap_check(own, "The keys are copied");
    if (code != CLI_OK) {
        return code;
    }
    while (code == CLI_OK && gap_to(own, wanted) > 0 && !target->cli->dry_run) {
        progress_show(0, 0, "export: etcd's revision is %" PRIu64 " behind", gap_to(own, wanted));
        code = ticks_write(own, number_min(gap_to(own, wanted), STEP_N));
        if (code != CLI_OK) {
            break;
        }
        code = target_leases_tend(target, false);
    }
    progress_clear();
    target->ended = own->revision;
    if (code != CLI_OK) {
        return code;
    }
    return compact_etcd(own, own->revision + gap_to(own, wanted));
}
