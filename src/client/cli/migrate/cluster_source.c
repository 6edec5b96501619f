/* Reads the TierKV cluster's keys and changes for an export to etcd, by implementing struct source.
 * A *row* is a key with its value and attributes. Attributes that etcd cannot store are removed
 * from the rows, and the export's final summary names them. */
#include "base/container.h"
#include "client/cli/migrate/retry.h"
#include "client/cli/migrate/source.h"
#include "client/cli/migrate/summary.h"
#include "client/cli/rows.h"

#include "base/array.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct cluster_source {
    struct source source;
    struct cli *cli;
    struct rows rows; /* The iterator of the current scan */
    struct tierkv_row row;
    struct tierkv_row *changes; /* The events from the last watch request */
    size_t n_changes, capacity;
    int error; /* 0, or the TIERKV_ code with which parsing an event has failed */
};

static enum source_status cluster_fail(struct cluster_source *cluster, int error)
{
    const enum source_status status = error == TIERKV_GONE ? SOURCE_ANEW
                                      : retry_helps(error) ? SOURCE_AGAIN
                                                           : SOURCE_REFUSED;
    return source_fail(&cluster->source, status, "%s",
                       tierkv_client_error_text(cluster->cli->client));
}

/* Adapts a key for etcd: removes the attributes that etcd cannot store, notes them in the export's
 * summary, and rounds the expiry time up to a second. Exception: if the key is a lock that would be
 * deleted when its holder's lease ends, row->holder stays set. That makes the export skip the key.
 */
static void row_adapt(struct tierkv_row *row)
{
    if (row->flags != 0) {
        summary_omit("flags");
    }
    if (row->holder != 0) {
        summary_omit("locks of TierKV's and Consul's API");
    }
    if (row->lease != 0 && row->holder == 0 && row->expires_ms != 0) {
        summary_omit("TTLs of keys that also have a lease");
    } else if (row->holder == 0 && row->expires_ms != 0) {
        summary_note("keys with a TTL have got a lease for the rest of it");
    }
    row->flags = 0;
    row->holder = row->lease != 0 ? row->holder : 0;
    row->expires_ms = row->lease == 0 ? (row->expires_ms + 999) / 1000 * 1000 : 0;
}

static enum source_status cluster_scan(struct source *source)
{
    struct cluster_source *cluster = container_of(source, struct cluster_source, source);
    rows_close(&cluster->rows);
    rows_open(&cluster->rows, cluster->cli, source->prefix, source->prefix_len, 0);
    cluster->rows.options.level = TIERKV_LEVEL_CONSISTENT;
    cluster->rows.silent = true;
    return SOURCE_OK;
}

static enum source_status cluster_next(struct source *source, const struct tierkv_row **ret_row)
{
    struct cluster_source *cluster = container_of(source, struct cluster_source, source);
    const struct tierkv_row *row = NULL;
    if (rows_next(&cluster->rows, &row) != CLI_OK) {
        return cluster_fail(cluster, cluster->rows.status);
    }
    source->revision = source->head = cluster->rows.revision;
    if (row != NULL) {
        cluster->row = *row;
        row_adapt(&cluster->row);
    }
    *ret_row = row != NULL ? &cluster->row : NULL;
    return SOURCE_OK;
}

static enum source_status cluster_head_read(struct source *source)
{
    struct cluster_source *cluster = container_of(source, struct cluster_source, source);

    const int error = rows_revision_read(cluster->cli->client, source->prefix,
                                         TIERKV_LEVEL_CONSISTENT, &source->head);
    if (error != 0) {
        return cluster_fail(cluster, error);
    }
    return SOURCE_OK;
}

/* ---- Following changes ---- */

static void changes_free(struct cluster_source *cluster)
{
    for (size_t i = 0; i < cluster->n_changes; i++) {
        row_close(&cluster->changes[i]);
    }
    free(cluster->changes);
    cluster->changes = NULL;
    cluster->n_changes = cluster->capacity = 0;
}

static bool change_take(void *context, const json_t *event)
{
    struct cluster_source *cluster = context;
    if (!array_reserve(&cluster->changes, &cluster->capacity, cluster->n_changes + 1)) {
        cluster->error = TIERKV_NO_MEMORY;
        return false;
    }
    struct tierkv_row *row = &cluster->changes[cluster->n_changes++];
    cluster->error = row_read(event, row);
    row_adapt(row);
    return cluster->error == 0;
}

/* Parses a watch response into cluster->changes, and advances the source's revision. Returns 0 or a
 * TIERKV_ code. */
static int changes_read(struct cluster_source *cluster, const struct exchange_answer *answer)
{
    struct source *source = &cluster->source;
    const struct splitter_reader reader = {"events", change_take, cluster};
    cluster->error = 0;
    json_t *root = splitter_load(answer->body, answer->body_len, &reader);
    const uint64_t revision = row_number(root, "revision");
    const bool is_whole = json_is_array(json_object_get(root, "events")) && revision != 0;
    json_decref(root);
    if (!is_whole) {
        const int error = cluster->error != 0 ? cluster->error : TIERKV_PROTOCOL;
        return call_fail(cluster->cli->client, error, tierkv_strerror(error));
    }
    source->revision = revision > source->revision ? revision : source->revision;
    source->head = revision > source->head ? revision : source->head;
    return 0;
}

static enum source_status cluster_follow(struct source *source, uint64_t wait_ms,
                                         const struct tierkv_row **ret_rows, size_t *ret_n)
{
    struct cluster_source *cluster = container_of(source, struct cluster_source, source);
    struct exchange_answer answer;
    char query[64];
    changes_free(cluster);
    snprintf(query, sizeof(query), "&wait=%" PRIu64 "ms&after=%" PRIu64, wait_ms, source->revision);
    char *target = endpoint_key_target("/watch?prefix=", source->prefix, source->prefix_len, query);
    int error =
        call_run_at(cluster->cli->client, target,
                    (struct call){.method = "GET", .anywhere = true, .wait_ms = wait_ms}, &answer);
    if (error == 0) {
        error = changes_read(cluster, &answer);
        exchange_answer_free(&answer);
    }
    source->attached = error == 0;
    *ret_rows = cluster->changes;
    if (error != 0) {
        *ret_n = 0;
        return cluster_fail(cluster, error);
    }
    *ret_n = cluster->n_changes;
    return SOURCE_OK;
}

/* ---- Creating and freeing the struct source ---- */

static void cluster_close(struct source *source)
{
    struct cluster_source *cluster = container_of(source, struct cluster_source, source);
    changes_free(cluster);
    rows_close(&cluster->rows);
    free(cluster);
}

static const struct source_type type = {.name = "TierKV",
                                        .scan = cluster_scan,
                                        .next = cluster_next,
                                        .follow = cluster_follow,
                                        .head_read = cluster_head_read,
                                        .close = cluster_close};

int source_cluster_open(struct cli *cli, struct source **ret_source)
{
    const char *prefix = cli_copy_options.only != NULL ? cli_copy_options.only : "";
    struct cluster_source *cluster = calloc(1, sizeof(*cluster));
    if (cluster == NULL) {
        return cli_no_memory();
    }
    cluster->source =
        (struct source){.type = &type, .prefix = prefix, .prefix_len = strlen(prefix)};
    cluster->cli = cli;
    *ret_source = &cluster->source;
    return CLI_OK;
}
