/* Follows the changes of etcd's keys through a single watch. If the watch breaks, a new watch
 * resumes after the last delivered change, at another endpoint.
 *
 * The watch always uses the same server as the import's ordinary requests. The watch has no
 * timeout, so only an ordinary request can detect that this server hangs.
 */
#include "client/cli/import/etcd.h"

#include "base/base64.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* If the watch is silent for this long, a separate request checks that its server is alive. */
#define SILENCE_MS 2000

/* This header makes an etcd member end the watch when it has no leader. Otherwise an isolated
 * member would just stay silent. */
static const char require_leader[] = "Grpc-Metadata-hasleader: true";

void etcd_rows_free(struct etcd *etcd)
{
    for (size_t i = 0; i < etcd->n_rows; i++) {
        row_close(&etcd->rows[i]);
    }
    free(etcd->rows);
    etcd->rows = NULL;
    etcd->n_rows = 0;
}

static enum source_status watch_begin(struct etcd *etcd)
{
    const struct source *source = &etcd->source;
    char *key = base64_string(source->prefix, source->prefix_len > 0 ? source->prefix_len : 1);
    char *body = NULL;
    if (key == NULL ||
        asprintf(&body,
                 "{\"create_request\":{\"key\":\"%s\",\"range_end\":\"%s\",\"start_revision\":\""
                 "%" PRIu64 "\",\"progress_notify\":true}}",
                 key, etcd->range_end, source->revision + 1) < 0) {
        body = NULL;
    }
    /* Log in again. The token may have expired, which etcd would report to a watch as missing
     * rights. */
    etcd->token[0] = '\0';
    enum source_status status;
    if (body == NULL) {
        status = source_fail(&etcd->source, SOURCE_REFUSED, "out of memory");
        goto done;
    }
    status = etcd_authenticate(etcd);
    if (status != SOURCE_OK) {
        goto done;
    }
    fetch_join(etcd->watch, etcd->fetch);
    status = etcd_begin(etcd, etcd->watch, "watch", body, require_leader, 0);
done:
    free(key);
    free(body);
    return status;
}

static enum source_status events_take(struct etcd *etcd, const json_t *events)
{
    const json_t *event;
    size_t i;
    etcd_rows_free(etcd);
    etcd->rows = calloc(json_array_size(events) + 1, sizeof(*etcd->rows));
    if (etcd->rows == NULL) {
        return source_fail(&etcd->source, SOURCE_REFUSED, "out of memory");
    }
    json_array_foreach(events, i, event)
    {
        struct tierkv_row *row = &etcd->rows[etcd->n_rows++];
        enum source_status status = etcd_row_read(etcd, json_object_get(event, "kv"), row);
        if (status != SOURCE_OK) {
            return status;
        }
        const char *kind = json_string_value(json_object_get(event, "type"));
        row->deleted = kind != NULL && strcmp(kind, "DELETE") == 0;
    }
    return SOURCE_OK;
}

/* Handles one message of the watch: an error, a cancellation, the confirmation of its creation, or
 * events. Events are stored in etcd->rows. */
static enum source_status message_take(struct etcd *etcd, const json_t *root)
{
    struct source *source = &etcd->source;
    const json_t *result = json_object_get(root, "result");
    const json_t *events = json_object_get(result, "events");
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
    enum source_status status = events_take(etcd, events);
    if (status == SOURCE_OK && etcd->n_rows > 0) {
        source->revision = etcd->rows[etcd->n_rows - 1].revision;
    } else if (status == SOURCE_OK && revision > source->revision) {
        /* A progress notification: all changes up to this revision were delivered. */
        source->revision = revision;
    }
    return status;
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
    struct etcd *etcd = (struct etcd *)source;
    enum source_status status = SOURCE_OK;
    enum fetch_event event = FETCH_BYTES;
    const char *text;
    size_t n;
    etcd_rows_free(etcd);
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
    while (status == SOURCE_OK && etcd->n_rows == 0) {
        if (fetch_object(etcd->watch, &text, &n)) {
            json_t *root = row_json_load(text, n);
            status = message_take(etcd, root);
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
    if (status == SOURCE_OK && etcd->n_rows == 0 &&
        (event == FETCH_FAILED || event == FETCH_ENDED)) {
        status = source_fail(source, SOURCE_AGAIN, "%s%s",
                             event == FETCH_FAILED ? fetch_error(etcd->watch)
                                                   : fetch_endpoint(etcd->watch),
                             event == FETCH_FAILED ? "" : " ended the watch");
    }
    if (status != SOURCE_OK) {
        source->attached = false;
        fetch_stop(etcd->watch);
    }
    if (status == SOURCE_AGAIN && has_watched) {
        fetch_elsewhere(etcd->fetch);
    }
    *ret_rows = etcd->rows;
    *ret_n = etcd->n_rows;
    return status;
}
