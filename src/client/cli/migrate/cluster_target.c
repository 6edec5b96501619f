/* Implements struct target for the TierKV cluster, for an import. Puts and deletes are buffered,
 * and sent as conditional transactions. In a dry run, the server checks each transaction without
 * applying it. */
#include "base/container.h"
#include "client/cli/changes/change_set.h"
#include "client/cli/migrate/lookup.h"
#include "client/cli/migrate/origin.h"
#include "client/cli/migrate/revisions.h"
#include "client/cli/rows.h"

#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>

struct cluster {
    struct target target;
    /* Iterates over the cluster's keys while the import compares them with those of etcd or Consul.
     */
    struct rows rows;
    struct change_set batch; /* At most one step. Its keys may have any order */
    struct revisions_of_key of_keys[CHANGES_MAX];
    struct revisions revisions;
};

/* ---- Reading the cluster's keys ---- */

static int cluster_scan(struct target *target)
{
    struct rows *rows = &container_of(target, struct cluster, target)->rows;
    origin_sign(target);
    rows_close(rows);
    rows_open(rows, target->cli, target->source->prefix, target->source->prefix_len, 0);
    rows->options.level = TIERKV_LEVEL_CONSISTENT;
    rows->options.keys_only = target->source->omits_values;
    rows->silent = true;
    return revisions_look(&container_of(target, struct cluster, target)->revisions, target);
}

static int cluster_next(struct target *target, const struct tierkv_row **ret_row)
{
    struct rows *rows = &container_of(target, struct cluster, target)->rows;
    for (;;) {
        rows->status = 0;
        int code = rows_next(rows, ret_row);
        if (code == CLI_OK) {
            target->scanned = rows->revision;
            retry_reset(&target->retry);
            return CLI_OK;
        }
        if (rows->status == TIERKV_GONE) {
            /* The cluster's history no longer has the revision at which the keys are being listed.
             * The import must start its comparison again. */
            return TARGET_ANEW;
        }
        if (!retry_helps(rows->status) ||
            !retry_wait(&target->retry, tierkv_client_error_text(target->cli->client))) {
            return cli_report(target->cli, rows->status);
        }
    }
}

/* Finds out whether an import or a client wrote the key. The history has no author for a key that
 * was imported with its original revision, so such a key is attributed to that import. */
static int cluster_origin_find(struct target *target, const struct tierkv_row *row,
                               enum target_origin *ret_origin)
{
    const struct revisions *revisions = &container_of(target, struct cluster, target)->revisions;
    if (row->revision > revisions->kept_until) {
        return origin_find(target, row, ret_origin);
    }
    *ret_origin = revisions->kept_origin;
    return CLI_OK;
}

static int cluster_presence_find(struct target *target, const struct tierkv_row *row,
                                 uint64_t revision, enum target_presence *ret_presence)
{
    struct tierkv_client *client = target->cli->client;
    *ret_presence = TARGET_PRESENCE_NO;
    if (row->key_len > TIERKV_LONG_KEY_BYTES_MAX) {
        return CLI_OK;
    }
    int status;
    do {
        struct tierkv_row *earlier = NULL;
        status =
            call_peek_row(client, row->key, row->key_len, TIERKV_LEVEL_DEFAULT, revision, &earlier);
        tierkv_row_free(earlier);
    } while (retry_helps(status) && retry_wait(&target->retry, tierkv_client_error_text(client)));
    if (retry_helps(status)) {
        return cli_report(target->cli, status);
    }
    retry_reset(&target->retry);
    *ret_presence = status == 0                  ? TARGET_PRESENCE_YES
                    : status == TIERKV_NOT_FOUND ? TARGET_PRESENCE_NO
                                                 : TARGET_PRESENCE_UNKNOWN;
    return CLI_OK;
}

/* ---- Sending transactions to the cluster ---- */

/* Sends the operations as one transaction, and retries while the cluster is unavailable. Returns 0
 * or a TIERKV_ code. */
static int operations_send(struct target *target, const struct tierkv_operation *operations,
                           size_t n, uint64_t *ret_revision)
{
    struct cluster *cluster = container_of(target, struct cluster, target);
    if (target->keeps_revisions) {
        return revisions_write(&cluster->revisions, target, operations,
                               &cluster->of_keys[operations - cluster->batch.operations], n,
                               ret_revision);
    }
    struct tierkv_client *client = target->cli->client;
    const unsigned options = target->cli->dry_run ? CALL_DRY : 0;
    /* A single put is sent as a plain PUT, unless its lease id exceeds INT64_MAX (a negative id in
     * etcd). Only a transaction accepts such an id. */
    bool alone =
        n == 1 && operations->change == TIERKV_CHANGE_PUT && operations->lease <= INT64_MAX;
    const struct tierkv_condition *conditions =
        &cluster->batch.conditions[operations - cluster->batch.operations];
    for (;;) {
        int status;
        if (alone) {
            status = step_put_alone(client, operations, &conditions->number, options, ret_revision);
        } else {
            status = call_txn(client, conditions, n, operations, n, options, ret_revision);
        }
        if (!retry_helps(status)) {
            retry_reset(&target->retry);
            return status;
        }
        if (!retry_wait(&target->retry, tierkv_client_error_text(client))) {
            return status;
        }
        /* Make the retry use the same idempotency key, so that the cluster applies the write only
         * once, even if the first attempt arrives late. */
        client->repeat = true;
    }
}

/* Sends the operations, updates the counters, and handles a rejection. Returns an exit code, or
 * TARGET_ANEW if the import must compare all keys of the source and the cluster again. */
static int operations_write(struct target *target, const struct tierkv_operation *operations,
                            size_t n)
{
    uint64_t revision = 0;
    int status = operations_send(target, operations, n, &revision);
    const char *why = tierkv_client_error_text(target->cli->client);
    if (status == 0) {
        if (!target->cli->dry_run) {
            target_written_note(target, revision);
        }
        for (size_t i = 0; i < n; i++) {
            bool is_put = operations[i].change == TIERKV_CHANGE_PUT;
            target->n_set += is_put;
            target->n_deleted += !is_put;
        }
        return CLI_OK;
    }
    if (status == TIERKV_CHANGED) {
        source_fail(target->source, SOURCE_ANEW, "Other clients write these keys in the cluster");
        return TARGET_ANEW;
    }
    if (status == TIERKV_NOT_FOUND) {
        /* A lease that the import had copied no longer exists in the cluster. Clear the list of
         * copied leases, so that they are copied again. */
        target->leases.n = 0;
        return TARGET_ANEW;
    }
    const long answer = tierkv_client_status(target->cli->client);
    if (answer != 413 && answer != 422) {
        return cli_report(target->cli, status);
    }
    struct revisions *revisions = &container_of(target, struct cluster, target)->revisions;
    if (n == 1 && target->keeps_revisions && revisions->was_unasked &&
        strcmp(target->cli->client->code, "body_too_large") == 0) {
        /* The value is too large for the JSON request that preserves the source's revisions. Stop
         * preserving them, and compare all keys again. The value may then fit, because a plain PUT
         * needs no JSON encoding. */
        const int code = revisions_give_up(revisions, target);
        return code == CLI_OK ? TARGET_ANEW : code;
    }
    if (n == 1) {
        char text[2048];
        snprintf(text, sizeof(text), "has a value of %zu bytes: %s", operations->value_len, why);
        return target_refuse(target, operations->key, operations->key_len, text);
    }
    int code = CLI_OK;
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        /* Send the operations one by one, to find the rejected key. */
        code = operations_write(target, &operations[i], 1);
    }
    return code;
}

static int cluster_flush(struct target *target)
{
    struct cluster *cluster = container_of(target, struct cluster, target);
    int code = CLI_OK;
    if (cluster->batch.n > 0) {
        code = operations_write(target, cluster->batch.operations, cluster->batch.n);
    }
    change_set_free(&cluster->batch);
    cluster->batch = (struct change_set){.copies_values = true};
    return code;
}

/* ---- Buffering operations ---- */

static int operation_add(struct target *target, const struct tierkv_row *row,
                         struct tierkv_operation operation, uint64_t present)
{
    struct cluster *cluster = (struct cluster *)target;
    operation.key = row->key;
    operation.key_len = row->key_len;
    if (changes_lack_room(cluster->batch.n, cluster->batch.bytes, &operation)) {
        const int code = cluster_flush(target);
        if (code != CLI_OK) {
            return code;
        }
    }
    cluster->of_keys[cluster->batch.n] =
        (struct revisions_of_key){row->revision, row->created, row->version};
    const int code = change_set_add(&cluster->batch, operation, present);
    /* A value that exceeds the size of a batch is sent in a request of its own. */
    if (code == CLI_OK && operation.value_len > CHANGES_BYTES_MAX) {
        return cluster_flush(target);
    }
    return code;
}

static int cluster_delete(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    return operation_add(target, row, (struct tierkv_operation){.change = TIERKV_CHANGE_DELETE},
                         present);
}

static int cluster_put(struct target *target, const struct tierkv_row *row, uint64_t present)
{
    if (target->keeps_revisions && present == row->revision) {
        return cli_fail(CLI_REFUSED, "the cluster has other contents at a revision of the source, "
                                     "so it was filled from another store with the same id, or the "
                                     "source was restored. Begin anew with an empty cluster");
    }
    const struct tierkv_operation put = {.value = row->value_len > 0 ? row->value : "",
                                         .value_len = row->value_len,
                                         .flags = row->flags,
                                         .lease = target->cli->dry_run ? 0 : row->lease};
    return operation_add(target, row, put, present);
}

/* ---- Starting and ending the import ---- */

static int cluster_begin(struct target *target)
{
    return revisions_begin(&container_of(target, struct cluster, target)->revisions, target);
}

static int cluster_idle(struct target *target, bool *ret_has_more)
{
    revisions_idle(&container_of(target, struct cluster, target)->revisions, target);
    *ret_has_more = false;
    return CLI_OK;
}

static int cluster_end(struct target *target)
{
    return revisions_end(&container_of(target, struct cluster, target)->revisions, target);
}

static void cluster_close(struct target *target)
{
    struct cluster *cluster = container_of(target, struct cluster, target);
    revisions_close(&cluster->revisions, target);
    change_set_free(&cluster->batch);
    rows_close(&cluster->rows);
    free(cluster);
}

static const struct target_type type = {.name = "the cluster",
                                        .begin = cluster_begin,
                                        .idle = cluster_idle,
                                        .end = cluster_end,
                                        .scan = cluster_scan,
                                        .next = cluster_next,
                                        .look_up = lookup_run,
                                        .origin_find = cluster_origin_find,
                                        .presence_find = cluster_presence_find,
                                        .put = cluster_put,
                                        .delete = cluster_delete,
                                        .flush = cluster_flush,
                                        .close = cluster_close};

int target_cluster_open(struct target **ret_target)
{
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    if (cluster == NULL) {
        return cli_no_memory();
    }
    cluster->target.type = &type;
    cluster->batch.copies_values = true;
    *ret_target = &cluster->target;
    return CLI_OK;
}
