/* Keeps a repeated import or export (a *copy*) from undoing changes that clients have made in the
 * target.
 *
 * The cluster records each copy that has caught up, with the revisions at which both stores had the
 * same keys. The newest record whose prefix covers a key is that key's *baseline*. If a client has
 * written or deleted the key in the target since then, the copy stops with CLI_REFUSED.
 *
 * A record is named like "etcd ID prefix LENGTH HASH", with the other store's id, and the length
 * and hash of the prefix. " export" is appended for an export, and " partial" if keys were skipped.
 * While an import keeps the cluster closed to writers, the name begins with UNFINISHED, and the
 * record is not a baseline.
 *
 * In this file, `there` is a key's row in the source, and `here` is its row in the target.
 */
#include "client/cli/migrate/baseline.h"

#include "client/cli/migrate/origin.h"
#include "client/cli/migrate/revisions.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 128
#define UNFINISHED "unfinished "

static bool exports(void)
{
    return cli_copy_options.to_etcd != NULL;
}

/* Writes the start of a record's name, which identifies the other store. Returns its length. */
static size_t name_begin(const struct source *other, char ret_name[static NAME_BYTES])
{
    return (size_t)snprintf(ret_name, NAME_BYTES, "%s %016" PRIx64 " prefix ", other->type->name,
                            other->id);
}

/* ---- Reading and writing the cluster's records of copies ---- */

/* Parses one record from the cluster's status, and adds it to the list if it names the etcd or
 * Consul store of the current copy. */
static void baseline_add(struct baselines *baselines, const struct target *target,
                         const json_t *copy)
{
    char start[NAME_BYTES], *rest;
    const char *name = row_text(copy, "source");
    const size_t n = name_begin(baselines->other, start);
    if (strncmp(name, start, n) != 0) {
        return;
    }
    struct baseline baseline = {
        .source_revision = row_number(copy, exports() ? "revision" : "other_revision"),
        .target_revision = row_number(copy, exports() ? "other_revision" : "revision"),
        .time_ms = row_number(copy, "time_ms"),
        .is_reverse = (strstr(name, " export") != NULL) != exports(),
        .is_partial = strstr(name, " partial") != NULL};
    baseline.prefix_len = strtoull(name + n, &rest, 10);
    baseline.prefix_hash = strtoull(rest, NULL, 16);
    /* An export ignores a record whose revision is higher than etcd's current revision. Such a
     * record is from before etcd was set up again: the new etcd has the same id, but has lost its
     * revisions. */
    if (baselines->n < BASELINES_MAX &&
        (!exports() || baseline.target_revision <= target->scanned)) {
        baselines->list[baselines->n++] = baseline;
    }
}

int baselines_read(struct baselines *baselines, struct target *target)
{
    if (baselines->are_read) {
        return CLI_OK;
    }
    baselines->are_read = true;
    json_t *status = NULL;
    int code = revisions_ask(target, "/status", &status);
    if (code == CLI_OK && status == NULL) {
        code = revisions_ask(target, "/whoami", &status);
    }
    const uint64_t id = strtoull(row_text(status, "cluster_id"), NULL, 16);
    const json_t *copies = json_object_get(status, "copies");
    for (size_t i = 0; i < json_array_size(copies) && !cli_copy_options.overwrite; i++) {
        baseline_add(baselines, target, json_array_get(copies, i));
    }
    json_decref(status);
    if (id == 0 || id != baselines->other->id) {
        return code;
    }
    return cli_fail(CLI_REFUSED,
                    "%s names the cluster itself (id %016" PRIx64 "), not another store",
                    exports() ? "--to-etcd" : "--from-etcd", id);
}

int baselines_note(struct baselines *baselines, struct target *target, bool is_open)
{
    const struct source *source = target->source;
    if (target->cli->dry_run || baselines->cannot_note) {
        return CLI_OK;
    }
    const uint64_t written =
        target->n_written > 0 ? target->written[target->n_written - 1].last : 0;
    const uint64_t reached = target->ended != 0          ? target->ended
                             : written > target->scanned ? written
                                                         : target->scanned;
    char start[NAME_BYTES], name[2 * NAME_BYTES];
    name_begin(baselines->other, start);
    snprintf(name, sizeof(name), "%s%s%zu %016" PRIx64 "%s%s", is_open ? "" : UNFINISHED, start,
             source->prefix_len, source_hash(source->prefix, source->prefix_len),
             exports() ? " export" : "", target->n_skipped > 0 ? " partial" : "");
    const char *obstacle = NULL;
    const int code = revisions_note(target, name, exports() ? source->revision : reached,
                                    exports() ? reached : source->revision, &obstacle);
    baselines->cannot_note = obstacle != NULL;
    if (obstacle != NULL) {
        fprintf(stderr,
                "tierkv: warning: the cluster cannot remember this copy: %s. A repetition may undo "
                "what clients write in %s\n",
                obstacle, target->type->name);
    }
    return code;
}

int baselines_recall(struct target *target, bool *ret_has)
{
    struct source *source = target->source;
    json_t *status = NULL;
    const int code = revisions_ask(target, "/status", &status);
    const json_t *copies = json_object_get(status, "copies"),
                 *import = json_object_get(status, "import");
    const bool is_closed = row_says(import, "state", "running");
    char start[NAME_BYTES], end[NAME_BYTES];
    const int n =
        snprintf(start, sizeof(start), "%s%s ", is_closed ? UNFINISHED : "", source->type->name);
    snprintf(end, sizeof(end), " prefix %zu %016" PRIx64, source->prefix_len,
             source_hash(source->prefix, source->prefix_len));
    *ret_has = false;
    for (size_t i = 0; i < json_array_size(copies) && !*ret_has; i++) {
        const json_t *copy = json_array_get(copies, i);
        const char *name = row_text(copy, "source");
        const uint64_t id = strncmp(name, start, (size_t)n) == 0 ? strtoull(name + n, NULL, 16) : 0;
        *ret_has = id != 0 && (source->id == 0 || source->id == id) && strstr(name, end) != NULL &&
                   strstr(name, " export") == NULL &&
                   (!is_closed || row_number(copy, "time_ms") >= row_number(import, "began_ms"));
        if (*ret_has) {
            source->id = id;
            source->revision = row_number(copy, "other_revision");
        }
    }
    json_decref(status);
    return code;
}

/* ---- Checking one key for a conflict ---- */

/* Returns the newest baseline whose prefix covers the row's key, or NULL. */
static const struct baseline *baseline_find(const struct baselines *baselines,
                                            const struct tierkv_row *row)
{
    for (size_t i = 0; i < baselines->n; i++) {
        const struct baseline *baseline = &baselines->list[i];
        if (baseline->prefix_len <= row->key_len &&
            source_hash(row->key, baseline->prefix_len) == baseline->prefix_hash) {
            return baseline;
        }
    }
    return NULL;
}

struct renewal {
    enum worker_side side;
    uint64_t lease, since_ms;
    bool is_abandoned; /* The lease still exists, but nobody has renewed it since `since_ms` */
};

/* Asks for the lease's remaining TTL, and sets `is_abandoned` in the struct renewal. Runs as a job
 * of the worker pool (worker_pool_run()); `worker` is the worker. */
static enum source_status renewal_read(struct worker_pool_worker *worker, void *context, size_t)
{
    struct renewal *renewal = context;
    json_t *root = NULL;
    char body[48];
    snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\"}", (int64_t)renewal->lease);
    const enum source_status status =
        worker_pool_ask(worker, renewal->side, "kv/lease/timetolive", body, &root);
    const uint64_t granted = row_number(root, "grantedTTL"), left = row_number(root, "TTL");
    json_decref(root);
    renewal->is_abandoned =
        granted != 0 && (left > granted ||
                         renewal->since_ms + (granted - left) * 1000 >= cli_now_ms(CLOCK_REALTIME));
    return status;
}

/* Decides whether a client has removed the key from the target on purpose. This is assumed for a
 * key without a lease.
 *
 * A copied lease can simply expire in the target between two runs, which deletes its keys. These
 * keys may be copied again if the holder still renews the lease in the source. So the removal
 * counts as deliberate only if the source's lease exists, and was not renewed since the baseline.
 */
static int absence_is_deliberate(struct target *target, const struct baseline *baseline,
                                 const struct tierkv_row *there, bool *ret_is)
{
    struct renewal renewal = {target->leases.from, there->lease, baseline->time_ms, true};
    enum source_status status = SOURCE_OK;
    if (there->lease != 0) {
        do {
            status = worker_pool_run(target->leases.pool, 1, renewal_read, &renewal);
        } while (status == SOURCE_AGAIN && retry_wait(&target->lease_retry, target->source->error));
        retry_reset(&target->lease_retry);
    }
    *ret_is = renewal.is_abandoned;
    return source_report(target->source, status);
}

/* Decides whether a key that the target lacks was deleted there by a client since the baseline. */
static int was_deleted(struct target *target, const struct baseline *baseline,
                       const struct tierkv_row *there, bool *ret_was)
{
    enum target_presence presence =
        there->created > baseline->source_revision ? TARGET_PRESENCE_NO : TARGET_PRESENCE_YES;
    int code = CLI_OK;
    if (presence == TARGET_PRESENCE_YES && (baseline->is_partial || baseline->is_reverse)) {
        /* The earlier copy skipped keys or ran the other way, so ask whether the target had the key
         * at the baseline. */
        code = target->type->presence_find(target, there, baseline->target_revision, &presence);
    }
    *ret_was = presence == TARGET_PRESENCE_YES || (presence == TARGET_PRESENCE_UNKNOWN &&
                                                   !baseline->is_reverse && !cli_copy_options.skip);
    if (code != CLI_OK || !*ret_was) {
        return code;
    }
    return absence_is_deliberate(target, baseline, there, ret_was);
}

/* Decides whether a client wrote the target's version of the key, so that replacing it would be a
 * conflict. */
static int was_written(struct target *target, const struct baseline *baseline,
                       const struct tierkv_row *there, const struct tierkv_row *here, bool *ret_was)
{
    if (here->revision <= baseline->target_revision) {
        /* The target's version is not newer than the baseline, but a client may have written it
         * while the copy that recorded the baseline was running. */
        *ret_was = there != NULL && there->revision <= baseline->source_revision &&
                   !baseline->is_partial && !baseline->is_reverse;
        return CLI_OK;
    }
    enum target_origin origin = TARGET_ORIGIN_UNKNOWN;
    bool is_own = target_has_written(target, here->revision) ||
                  (target->type->copies_expiry && here->expires_ms != 0);
    int code = CLI_OK;
    if (!is_own) { /* An earlier run that did not finish may have written this version */
        if (exports()) {
            code = origin_in_history(target, here, baseline->source_revision, &is_own);
        } else {
            code = target->type->origin_find(target, here, &origin);
        }
    }
    *ret_was = !is_own && origin != TARGET_ORIGIN_OWN;
    return code;
}

int baselines_judge(const struct baselines *baselines, struct target *target,
                    const struct tierkv_row *there, const struct tierkv_row *here, bool is_equal)
{
    const struct tierkv_row *row = there != NULL ? there : here;
    const struct baseline *baseline = row != NULL ? baseline_find(baselines, row) : NULL;
    if (baseline == NULL || target->keeps_revisions || (there != NULL && there->holder != 0)) {
        return CLI_OK;
    }
    bool is_conflict = false;
    int code = CLI_OK;
    if (here == NULL) {
        code = was_deleted(target, baseline, row, &is_conflict);
    } else if (!is_equal) {
        code = was_written(target, baseline, there, here, &is_conflict);
    } else if (row->lease != 0 && here->created > baseline->target_revision &&
               row->created <= baseline->source_revision) {
        /* The key was created again in the target, for example by a client that has queued for a
         * lock again. */
        code = was_written(target, baseline, there, here, &is_conflict);
        if (code == CLI_OK && is_conflict) {
            code = absence_is_deliberate(target, baseline, row, &is_conflict);
        }
    }
    if (code != CLI_OK || !is_conflict) {
        return code;
    }
    return cli_fail(CLI_REFUSED,
                    "the key %s was %s in %s since the last copy, and this one would undo that. If "
                    "%s is right, add --overwrite",
                    cli_line(row->key, row->key_len, 200).text,
                    here == NULL ? "deleted" : "written", target->type->name,
                    target->source->type->name);
}
