/* Follows the changes of etcd's keys through a single watch. If the watch breaks, a new watch
 * resumes after the last delivered change, at another endpoint.
 *
 * One message of the watch can be of any size: it may hold a thousand revisions, or the deletion of
 * all keys. So its events are read one by one, and delivered in *batches*. If the watch breaks
 * between two batches of the same revision, all keys must be scanned again.
 *
 * The watch always uses the same server as the import's ordinary requests. The watch has no
 * timeout, so only an ordinary request can detect that this server hangs.
 */
#include "client/cli/migrate/etcd.h"

#include "base/array.h"
#include "base/container.h"
#include "base/number.h"
#include "client/cli/changes/changes.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* If the watch is silent for this long, a separate request checks that its server is alive. */
#define SILENCE_MS 2000

/* This header makes an etcd member end the watch when it has no leader. Otherwise an isolated
 * member would just stay silent. */
static const char require_leader[] = "Grpc-Metadata-hasleader: true";

/* Frees the first `n` events. */
static void rows_drop(struct etcd *etcd, size_t n)
{
    if (n == 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        row_close(&etcd->rows[i]);
    }
    etcd->n_rows -= n;
    memmove(etcd->rows, etcd->rows + n, etcd->n_rows * sizeof(*etcd->rows));
    etcd->n_due = 0;
}

void etcd_watch_stop(struct etcd *etcd)
{
    if (etcd->watch != NULL) {
        fetch_stop(etcd->watch);
    }
    rows_drop(etcd, etcd->n_rows);
    free(etcd->rows);
    etcd->rows = NULL;
    etcd->rows_capacity = etcd->rows_bytes = 0;
}

static enum source_status watch_begin(struct etcd *etcd)
{
    struct source *source = &etcd->source;
    etcd_watch_stop(etcd);
    if (etcd->is_amid_revision) {
        return source_fail(source, SOURCE_ANEW, "%s ended the watch within a revision",
                           fetch_endpoint(etcd->watch));
    }
    json_t *key = row_base64_pack(source->prefix, source->prefix_len > 0 ? source->prefix_len : 1);
    char *body = row_json_take(json_pack(
        "{s{so ss so sb}}", "create_request", "key", key, "range_end", etcd->range_end,
        "start_revision", json_sprintf("%" PRIu64, source->revision + 1), "progress_notify", true));
    /* Log in again. The token may have expired, which etcd would report to a watch as missing
     * rights. */
    etcd->token[0] = '\0';
    if (body == NULL) {
        return source_fail(source, SOURCE_REFUSED, "out of memory");
    }
    enum source_status status = etcd_authenticate(etcd);
    if (status == SOURCE_OK) {
        fetch_join(etcd->watch, etcd->fetch);
        status = etcd_begin(etcd, etcd->watch, "watch", body, require_leader, 0);
    }
    free(body);
    return status;
}

/* Makes the first `n` events due, and advances the source's revision. */
static void batch_end(struct etcd *etcd, size_t n)
{
    const uint64_t last = etcd->rows[n - 1].revision;
    etcd->is_amid_revision = n < etcd->n_rows && etcd->rows[n].revision == last;
    etcd->source.revision = etcd->is_amid_revision ? last - 1 : last;
    etcd->n_due = n;
    etcd->rows_bytes = 0;
}

/* Adds an event to etcd->rows. If the earlier events fill a transaction and their revision is
 * complete, they become due without it. At twice that size they do so in any case: their last
 * revision alone is then too large for one transaction. */
static enum source_status event_take(struct etcd *etcd, const json_t *event)
{
    if (!array_reserve(&etcd->rows, &etcd->rows_capacity, etcd->n_rows + 1)) {
        return source_fail(&etcd->source, SOURCE_REFUSED, "out of memory");
    }
    const size_t n = etcd->n_rows++;
    struct tierkv_row *row = &etcd->rows[n];
    const enum source_status status = etcd_row_read(etcd, json_object_get(event, "kv"), row);
    if (status != SOURCE_OK) {
        return status;
    }
    row->deleted = row_says(event, "type", "DELETE");
    etcd->source.head = number_max(etcd->source.head, row->revision);
    const size_t factor = n > 0 && row[-1].revision == row->revision ? 2 : 1;
    if (n >= factor * CHANGES_MAX || etcd->rows_bytes >= factor * CHANGES_BYTES_MAX) {
        batch_end(etcd, n);
    }
    etcd->rows_bytes += row->key_len + row->value_len;
    return SOURCE_OK;
}

/* Handles one message of the watch: an error, a cancellation, the confirmation of its creation, or
 * the end of a list of events, which event_take() has already stored. */
static enum source_status message_take(struct etcd *etcd, const json_t *root)
{
    struct source *source = &etcd->source;
    const json_t *result = json_object_get(root, "result");
    uint64_t revision = row_number(json_object_get(result, "header"), "revision");
    if (result == NULL) {
        return etcd_judge(etcd, etcd->watch, root);
    }
    if (etcd_identify(etcd, etcd->watch, result) != SOURCE_OK) {
        return SOURCE_REFUSED;
    }
    if (json_is_true(json_object_get(result, "canceled"))) {
        const char *reason = json_string_value(json_object_get(result, "cancel_reason"));
        bool compacted = json_object_get(result, "compact_revision") != NULL;
        return source_fail(source, compacted ? SOURCE_ANEW : SOURCE_AGAIN, "%s ended the watch: %s",
                           fetch_endpoint(etcd->watch),
                           compacted        ? "it has compacted the changes"
                           : reason != NULL ? reason
                                            : "no reason was given");
    }
    source->head = revision > source->head ? revision : source->head;
    if (json_is_true(json_object_get(result, "created"))) {
        source->attached = true;
        /* If the revision has gone backwards, etcd was restored from a backup, and must be scanned
         * again. */
        if (revision < source->revision) {
            return source_fail(source, SOURCE_ANEW, "%s has an earlier state than before",
                               fetch_endpoint(etcd->watch));
        }
        return SOURCE_OK;
    }
    if (etcd->n_rows > 0) {
        batch_end(etcd, etcd->n_rows);
    } else if (revision > source->revision) {
        /* A progress notification: all changes up to this revision were delivered. */
        source->revision = revision;
    }
    return SOURCE_OK;
}

/* Reads the body of a watch request that failed with an HTTP error, and translates it into a
 * status. */
static enum source_status read_error_response(struct etcd *etcd)
{
    size_t n;
    while (fetch_wait(etcd->watch, 200) == FETCH_BYTES) {
    }
    const char *text = fetch_text(etcd->watch, &n);
    json_t *root = row_json_load(text, n);
    enum source_status status = etcd_judge(etcd, etcd->watch, root);
    json_decref(root);
    return status;
}

enum source_status etcd_follow(struct source *source, uint64_t wait_ms,
                               const struct tierkv_row **ret_rows, size_t *ret_n)
{
    struct etcd *etcd = container_of(source, struct etcd, source);
    enum source_status status = SOURCE_OK;
    enum fetch_event event = FETCH_BYTES;
    const char *text;
    size_t n;
    rows_drop(etcd, etcd->n_due);
    if (fetch_runs(etcd->watch) && cli_now_ms(CLOCK_MONOTONIC) - etcd->heard_ms >= SILENCE_MS) {
        status = etcd_head_read(source);
        etcd->heard_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
    fetch_join(etcd->watch, etcd->fetch);
    if (status == SOURCE_OK && !fetch_runs(etcd->watch)) {
        source->attached = false;
        status = watch_begin(etcd);
        etcd->heard_ms = cli_now_ms(CLOCK_MONOTONIC);
    }
    const bool has_watched = status == SOURCE_OK;
    while (status == SOURCE_OK && etcd->n_due == 0) {
        const enum splitter_part part = fetch_part(etcd->watch, "events", &text, &n);
        if (part != SPLITTER_NONE) {
            json_t *root = row_json_load(text, n);
            if (part == SPLITTER_ELEMENT) {
                status = event_take(etcd, root);
            } else {
                status = message_take(etcd, root);
            }
            json_decref(root);
            etcd->heard_ms = cli_now_ms(CLOCK_MONOTONIC);
            continue;
        }
        if (event != FETCH_BYTES) {
            break;
        }
        event = fetch_wait(etcd->watch, wait_ms);
        if (event != FETCH_FAILED && fetch_status(etcd->watch) >= 300) {
            status = read_error_response(etcd);
        }
    }
    if (status == SOURCE_OK && etcd->n_due == 0 &&
        (event == FETCH_FAILED || event == FETCH_ENDED)) {
        status = source_fail(source, SOURCE_AGAIN, "%s%s",
                             event == FETCH_FAILED ? fetch_error(etcd->watch)
                                                   : fetch_endpoint(etcd->watch),
                             event == FETCH_FAILED ? "" : " ended the watch");
    }
    if (status != SOURCE_OK) {
        source->attached = false;
        etcd_watch_stop(etcd);
    }
    if (status == SOURCE_AGAIN && has_watched) {
        fetch_elsewhere(etcd->fetch);
    }
    *ret_rows = etcd->rows;
    *ret_n = etcd->n_due;
    return status;
}
