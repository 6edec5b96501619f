/* Copies the source's leases to the target, and keeps the copies alive while an import or export
 * runs. A round of renewals has three steps:
 *
 * - List the source's leases with one request.
 * - Query each due lease that is missing from that list, because a member's list may be out of
 *   date.
 * - Renew the leases that the source still has in the target, several in each request.
 *
 * If a copy has expired, its keys are gone too. SOURCE_ANEW then makes the caller compare all keys
 * again.
 *
 * Both stores are accessed through etcd's API, because only that API accepts negative lease ids.
 */
#include "client/cli/migrate/leases.h"

#include "base/array.h"
#include "base/number.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* How many times a lease is renewed within its TTL. */
#define RENEWALS 3
#define AGAIN_MS 200 /* The delay before renewals are retried, if a server has not responded */
#define LIST_MS  1000
/* The most leases that are copied in one batch. Due renewals run between batches. */
#define TAKE_N 512
/* The most leases that one request renews. etcd's gateway may ignore everything after the first 512
 * bytes of the body. */
#define RENEW_N    16
#define BODY_BYTES 32
/* The target raises a short TTL to its own minimum, which can only be learned by granting a lease.
 * A dry run grants none, and assumes that this minimum is at most this many seconds. */
#define RAISED_SECONDS_USUAL 10

/* The leases that one worker_pool_run() processes, as parallel jobs on worker threads. No two jobs
 * access the same lease. */
struct batch {
    const struct leases *leases;
    struct lease *list;
    size_t n;
    atomic_bool has_lost;
};

static struct lease *lease_find(const struct leases *leases, uint64_t id)
{
    return leases->n > 0
               ? bsearch(&id, leases->list, leases->n, sizeof(*leases->list), lease_ids_compare)
               : NULL;
}

enum lease_finding leases_find(const struct leases *leases, uint64_t id)
{
    const struct lease *lease = lease_find(leases, id);
    return lease == NULL ? LEASE_OVER : lease->granted == leases->round ? LEASE_NEW : LEASE_KEPT;
}

static void due_set(struct lease *lease, uint64_t now_ms)
{
    lease->due_ms = now_ms + lease->seconds * 1000 / RENEWALS;
}

static enum source_status memory_fail(const struct leases *leases)
{
    return source_fail(leases->source, SOURCE_REFUSED, "out of memory");
}

/* ---- Sending lease requests, and listing the source's leases ---- */

struct terms {
    uint64_t id, seconds;
};

/* Extracts a lease's id and TTL from a response. The TTL is 0 if the lease does not exist. */
static struct terms terms_read(const json_t *root)
{
    /* A streamed response wraps its message in "result". */
    const json_t *answer = json_object_get(root, "result");
    answer = answer != NULL ? answer : root;
    uint64_t seconds = row_number(answer, "grantedTTL");
    if (seconds == 0) {
        seconds = row_number(answer, "TTL");
    }
    return (struct terms){row_number(answer, "ID"), (int64_t)seconds > 0 ? seconds : 0};
}

/* Sends a lease request with the id and TTL in *terms, and replaces *terms by the values in the
 * response. */
static enum source_status lease_call(struct worker_pool_worker *worker, enum worker_side side,
                                     const char *path, struct terms *terms)
{
    json_t *root = NULL;
    char body[80];
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\",\"TTL\":\"%" PRIu64 "\"}",
             (int64_t)terms->id, terms->seconds);
    const enum source_status status = worker_pool_ask(worker, side, path, body, &root);
    if (status != SOURCE_OK) {
        return status;
    }
    *terms = terms_read(root);
    json_decref(root);
    if (terms->id == 0) {
        return worker_pool_fail(worker, SOURCE_AGAIN, "%s: the answer names no lease", path);
    }
    return SOURCE_OK;
}

/* Reads from the source the TTL with which lease number `i` of the batch was granted. Runs as a job
 * of the worker pool; `worker` is the worker. */
static enum source_status read_ttl(struct worker_pool_worker *worker, void *context, size_t i)
{
    const struct batch *batch = context;
    struct terms terms = {.id = batch->list[i].id};
    const enum source_status status =
        lease_call(worker, batch->leases->from, "kv/lease/timetolive", &terms);
    batch->list[i].seconds = status == SOURCE_OK ? terms.seconds : batch->list[i].seconds;
    return status;
}

enum source_status leases_ask(struct leases *leases, uint64_t id, bool *ret_lives)
{
    struct lease lease = {.id = id};
    const enum source_status status = worker_pool_run(
        leases->pool, 1, read_ttl, &(struct batch){.leases = leases, .list = &lease});
    *ret_lives = lease.seconds > 0;
    return status;
}

/* Reads the ids of all the source's leases into leases->listed. If the source refuses, sets
 * leases->is_hidden and succeeds. Runs as a job of the worker pool. */
static enum source_status list_read(struct worker_pool_worker *worker, void *context, size_t)
{
    struct leases *leases = context;
    const enum source_status status = lease_ids_read(&leases->listed, worker, leases->from);
    if (status == SOURCE_REFUSED) {
        leases->is_hidden = true;
        return SOURCE_OK;
    }
    return status;
}

/* Refreshes the list of the source's leases, if that is due. Listing runs at most once a second,
 * and takes at most a tenth of the total time. */
static enum source_status list_refresh(struct leases *leases)
{
    const uint64_t began_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (began_ms < leases->list_ms || leases->is_hidden) {
        return SOURCE_OK;
    }
    const enum source_status status = worker_pool_run(leases->pool, 1, list_read, leases);
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC), pause_ms = 9 * (now_ms - began_ms);
    leases->list_ms = now_ms + (pause_ms > LIST_MS && status == SOURCE_OK ? pause_ms : LIST_MS);
    return status;
}

/* ---- Renewing the copied leases in the target ---- */

/* Renews up to RENEW_N leases in the target with one request. A lease that the response does not
 * confirm gets a request of its own. Runs as a job of the worker pool. */
static enum source_status renew_group(struct worker_pool_worker *worker, void *context, size_t job)
{
    struct batch *batch = context;
    struct lease *list = &batch->list[job * RENEW_N];
    const size_t n = number_min(batch->n - job * RENEW_N, RENEW_N);
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    char body[RENEW_N * BODY_BYTES], *end = body;
    json_t *root = NULL;
    for (size_t i = 0; i < n; i++) {
        end += snprintf(end, BODY_BYTES, "{\"ID\":\"%" PRId64 "\"}", (int64_t)list[i].id);
    }
    enum source_status status = SOURCE_OK;
    if (n > 1) {
        status = worker_pool_ask(worker, batch->leases->to, "lease/keepalive", body, &root);
        if (status == SOURCE_REFUSED) {
            status = SOURCE_OK;
        }
    }
    for (size_t i = 0; i < n && status == SOURCE_OK; i++) {
        struct terms terms = terms_read(json_array_get(json_object_get(root, "stream"), i));
        if (terms.id != list[i].id) {
            terms = (struct terms){.id = list[i].id};
            status = lease_call(worker, batch->leases->to, "lease/keepalive", &terms);
        }
        if (status == SOURCE_OK && terms.seconds == 0) {
            list[i].seconds = 0;
            atomic_store(&batch->has_lost, true);
        } else if (status == SOURCE_OK) {
            due_set(&list[i], now_ms);
        }
    }
    json_decref(root);
    return status;
}

/* Fills the batch with the leases that are due for renewal. Nearly due leases are included, so that
 * renewals stay batched. `only_unlisted` selects only leases that are missing from the source's
 * list. */
static void due_collect(struct batch *batch, uint64_t now_ms, bool only_unlisted)
{
    const struct leases *leases = batch->leases;
    batch->n = 0;
    for (size_t i = 0; i < leases->n; i++) {
        const struct lease *lease = &leases->list[i];
        if (lease->seconds > 0 && lease->due_ms <= now_ms + lease->seconds * 1000 / RENEWALS / 4 &&
            !(only_unlisted && lease_ids_contain(&leases->listed, lease->id))) {
            batch->list[batch->n++] = *lease;
        }
    }
}

static void batch_return(struct leases *leases, const struct batch *batch)
{
    for (size_t i = 0; i < batch->n; i++) {
        *lease_find(leases, batch->list[i].id) = batch->list[i];
    }
}

/* Removes ended leases from the list, and recomputes the time of the next renewal. The source
 * reports the deletion of their keys separately. */
static void drop_ended_leases(struct leases *leases)
{
    size_t kept = 0;
    leases->due_ms = UINT64_MAX;
    for (size_t i = 0; i < leases->n; i++) {
        if (leases->list[i].seconds > 0) {
            leases->due_ms = number_min(leases->due_ms, leases->list[i].due_ms);
            leases->list[kept++] = leases->list[i];
        }
    }
    leases->n = kept;
}

/* Checks which due leases the source still has, and renews these in the target. `batch` is scratch
 * space with room for all leases. */
static enum source_status check_and_renew(struct leases *leases, struct batch *batch,
                                          uint64_t now_ms)
{
    enum source_status status = list_refresh(leases);
    if (status != SOURCE_OK) {
        return status;
    }
    due_collect(batch, now_ms, true);
    status = worker_pool_run(leases->pool, batch->n, read_ttl, batch);
    batch_return(leases, batch);
    if (status != SOURCE_OK) {
        return status;
    }
    due_collect(batch, now_ms, false);
    for (size_t i = 0; i < batch->n && *leases->never_expire; i++) {
        due_set(&batch->list[i], now_ms);
    }
    const size_t n_jobs = *leases->never_expire ? 0 : (batch->n + RENEW_N - 1) / RENEW_N;
    status = worker_pool_run(leases->pool, n_jobs, renew_group, batch);
    batch_return(leases, batch);
    return status;
}

static enum source_status due_renew(struct leases *leases)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (leases->n == 0 || now_ms < leases->due_ms || leases->is_dry) {
        return SOURCE_OK;
    }
    struct batch batch = {.leases = leases, .list = calloc(leases->n, sizeof(*batch.list))};
    if (batch.list == NULL) {
        return memory_fail(leases);
    }
    const enum source_status status = check_and_renew(leases, &batch, now_ms);
    free(batch.list);
    drop_ended_leases(leases);
    if (status == SOURCE_AGAIN) {
        leases->due_ms = cli_now_ms(CLOCK_MONOTONIC) + AGAIN_MS;
    }
    if (atomic_load(&batch.has_lost) && status != SOURCE_REFUSED) {
        return source_fail(leases->source, SOURCE_ANEW, "The copy of a lease has expired");
    }
    return status;
}

/* ---- Creating copies of the source's leases in the target ---- */

/* Finds out which TTL the store really grants when asked for *seconds, by granting and revoking a
 * temporary lease. Stores the result in *seconds. */
static enum source_status probe_granted_ttl(struct worker_pool_worker *worker,
                                            enum worker_side side, uint64_t *seconds)
{
    struct terms trial = {.seconds = *seconds};
    const enum source_status status = lease_call(worker, side, "lease/grant", &trial);
    if (status == SOURCE_OK) {
        *seconds = trial.seconds;
        /* If this fails, the lease simply expires. */
        (void)lease_call(worker, side, "kv/lease/revoke", &trial);
    }
    return status;
}

/* Handles a lease whose id may already exist in the target. If its TTL there is what copying would
 * produce, it counts as an earlier copy, and is renewed. Any other TTL yields SOURCE_REFUSED. */
static enum source_status lease_adopt(struct worker_pool_worker *worker,
                                      const struct leases *leases, const struct lease *lease)
{
    struct terms found = {.id = lease->id};
    uint64_t seconds = lease->seconds;
    enum source_status status = lease_call(worker, leases->to, "kv/lease/timetolive", &found);
    if (status == SOURCE_OK && found.seconds > seconds && !leases->is_dry) {
        status = probe_granted_ttl(worker, leases->to, &seconds);
    } else if (found.seconds > seconds && found.seconds <= RAISED_SECONDS_USUAL) {
        seconds = found.seconds;
    }
    if (status == SOURCE_OK && found.seconds != 0 && found.seconds != seconds) {
        return worker_pool_fail(
            worker, SOURCE_REFUSED,
            "the lease %" PRId64 " has a TTL of %" PRIu64 " s in %s, but %s has a lease "
            "with that id and %" PRIu64 " s: end one of them, or name a --prefix without its keys",
            (int64_t)lease->id, lease->seconds, leases->source->type->name,
            leases->to == WORKER_SIDE_ETCD ? "etcd" : "the cluster", found.seconds);
    }
    if (status != SOURCE_OK || leases->is_dry) {
        return status;
    }
    status = lease_call(worker, leases->to, "lease/keepalive", &found);
    if (status != SOURCE_OK || found.seconds != 0) {
        return status;
    }
    return worker_pool_fail(worker, SOURCE_AGAIN, "the copy of a lease is just ending");
}

/* Reads a lease's TTL from the source, and grants a lease with the same id and TTL in the target.
 * Sets the time of the next renewal (`due_ms`) only if the target then has the lease. Runs as a job
 * of the worker pool. */
static enum source_status lease_copy(struct worker_pool_worker *worker, void *context, size_t i)
{
    const struct batch *batch = context;
    const struct leases *leases = batch->leases;
    struct lease *lease = &batch->list[i];
    enum source_status status = read_ttl(worker, context, i);
    if (status != SOURCE_OK || lease->seconds == 0) {
        return status;
    }
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC);
    if (!leases->is_dry) {
        status = lease_call(worker, leases->to, "lease/grant",
                            &(struct terms){lease->id, lease->seconds});
        lease->granted = status == SOURCE_OK ? leases->round : 0;
    }
    if (leases->is_dry || (status != SOURCE_OK && worker_pool_says(worker, "already exists"))) {
        status = lease_adopt(worker, leases, lease);
    }
    if (status == SOURCE_OK) {
        due_set(lease, now_ms);
    }
    return status;
}

/* Copies the batch's leases to the target, and adds those that succeeded to leases->list. Both
 * lists are sorted by id, and are merged in place from their ends. */
static enum source_status batch_take(struct leases *leases, struct batch *batch)
{
    if (!array_reserve(&leases->list, &leases->capacity, leases->n + batch->n)) {
        return memory_fail(leases);
    }
    const enum source_status status = worker_pool_run(leases->pool, batch->n, lease_copy, batch);
    for (size_t old = leases->n, fresh = batch->n; fresh > 0;) {
        struct lease *place = &leases->list[old + fresh - 1];
        if (old > 0 && leases->list[old - 1].id > batch->list[fresh - 1].id) {
            *place = leases->list[--old];
        } else {
            *place = batch->list[--fresh];
            place->seconds = place->due_ms != 0 ? place->seconds : 0;
        }
    }
    leases->n += batch->n;
    drop_ended_leases(leases);
    return status;
}

enum source_status leases_take(struct leases *leases, uint64_t *ids, size_t n)
{
    struct lease list[TAKE_N];
    enum source_status status = SOURCE_OK;
    if (n > 1) {
        qsort(ids, n, sizeof(*ids), lease_ids_compare);
    }
    for (size_t i = 0; i < n && status == SOURCE_OK;) {
        struct batch batch = {.leases = leases, .list = list};
        for (; i < n && batch.n < TAKE_N; i++) {
            if (ids[i] != 0 && (i == 0 || ids[i] != ids[i - 1]) &&
                lease_find(leases, ids[i]) == NULL) {
                list[batch.n++] = (struct lease){.id = ids[i]};
            }
        }
        if (batch.n > 0) {
            status = batch_take(leases, &batch);
            if (status != SOURCE_OK) {
                return status;
            }
        }
        if (i < n) {
            status = due_renew(leases);
        }
    }
    return status;
}

/* Copies all leases that the source has listed. It works on a copy of the ids, because renewals
 * during leases_take() may replace leases->listed. */
static enum source_status listed_take(struct leases *leases)
{
    uint64_t *ids = calloc(leases->listed.n + 1, sizeof(*ids));
    if (ids == NULL) {
        return memory_fail(leases);
    }
    for (size_t i = 0; i < leases->listed.n; i++) {
        ids[i] = leases->listed.ids[i];
    }
    const enum source_status status = leases_take(leases, ids, leases->listed.n);
    free(ids);
    return status;
}

enum source_status leases_tend(struct leases *leases, bool is_last)
{
    if (leases->pool == NULL) {
        return SOURCE_OK;
    }
    leases->list_ms = is_last ? 0 : leases->list_ms;
    const bool takes = leases->source->prefix_len == 0 && !leases->is_hidden &&
                       cli_now_ms(CLOCK_MONOTONIC) >= leases->list_ms;
    enum source_status status = due_renew(leases);
    if (status != SOURCE_OK || !takes) {
        return status;
    }
    status = list_refresh(leases);
    if (status != SOURCE_OK) {
        return status;
    }
    return listed_take(leases);
}

void leases_close(struct leases *leases)
{
    worker_pool_close(leases->pool);
    free(leases->list);
    free(leases->listed.ids);
}
