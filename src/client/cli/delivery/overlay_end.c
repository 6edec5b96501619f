/* Judges the end of an overlay by its last revisions. One kind of revision counts as a mistake, the
 * "loss": it deletes several keys, among them a permanent one, writes none, and is not marked as
 * intended. An expiry is never a loss, since it deletes no permanent key.
 *
 * The revision before the last is judged too, because the last may be the small remainder of a
 * deletion in steps.
 */
#include "client/cli/delivery/overlay_end.h"

#include "client/cli/intent.h"
#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Pages of the history may be empty. This bounds the search for one revision. */
#define PAGES_MAX 64

struct inquiry {
    struct cli *cli;
    const char *prefix;
    uint64_t filled;
};

struct key_count {
    size_t all, permanent;
};

/* Counts the keys at `revision`. Returns 0 or a TIERKV_ code. */
static int keys_count(const struct inquiry *inquiry, uint64_t revision, struct key_count *count)
{
    const size_t skip = strlen(inquiry->prefix);
    const struct tierkv_row *row = NULL;
    struct rows rows;
    rows_open(&rows, inquiry->cli, inquiry->prefix, strlen(inquiry->prefix), revision);
    rows.options.keys_only = 1;
    rows.silent = true;
    while (rows_next(&rows, &row) == CLI_OK && row != NULL) {
        /* Snapshots omit the keys with which Consul's tools mark folders. */
        if (row->key_len > skip && row->key[row->key_len - 1] != '/') {
            count->all++;
            count->permanent += transient_kind(row) == NULL;
        }
    }
    const int status = rows.status;
    rows_close(&rows);
    return status;
}

/* Reads the newest revision of the prefix before `before`. Sets *ret_entry to NULL if the history
 * has none after inquiry->filled. Returns 0 or a TIERKV_ code. The caller releases *ret_entry. */
static int entry_read(const struct inquiry *inquiry, uint64_t before, json_t **ret_entry)
{
    const struct cli *cli = inquiry->cli;
    json_t *entry = NULL;
    for (int i = 0; entry == NULL && before > inquiry->filled + 1; i++) {
        char query[96];
        snprintf(query, sizeof(query), "&limit=1&values=false&level=%s&before=%" PRIu64,
                 call_levels[cli->level], before);
        char *target = endpoint_key_target("/history?prefix=", inquiry->prefix,
                                           strlen(inquiry->prefix), query);
        const struct call call = {
            .method = "GET", .target = target, .anywhere = cli->level == TIERKV_LEVEL_STALE};
        json_t *page = NULL;
        const int status =
            target != NULL ? call_write(cli->client, &call, &page) : TIERKV_NO_MEMORY;
        free(target);
        if (status != 0) {
            return status;
        }
        entry = json_incref(json_array_get(json_object_get(page, "revisions"), 0));
        before = row_number(page, "next");
        json_decref(page);
        if (entry == NULL && i == PAGES_MAX) {
            return TIERKV_GONE;
        }
    }
    if (row_number(entry, "revision") <= inquiry->filled) {
        json_decref(entry);
        entry = NULL;
    }
    *ret_entry = entry;
    return 0;
}

static bool deletes_several_only(const json_t *entry)
{
    const json_t *changes = json_object_get(entry, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        if (row_says(json_array_get(changes, i), "type", "put")) {
            return false;
        }
    }
    return json_array_size(changes) + row_number(entry, "more") > 1;
}

/* Finds out whether a revision of the history is a loss. Returns 0 or a TIERKV_ code. */
static int loss_find(const struct inquiry *inquiry, const json_t *entry, bool *ret_is_loss)
{
    if (intent_is_marked(row_text(entry, "note")) || !deletes_several_only(entry)) {
        *ret_is_loss = false;
        return 0;
    }
    const uint64_t revision = row_number(entry, "revision");
    struct key_count before = {0}, after = {0};
    int status = keys_count(inquiry, revision - 1, &before);
    if (status == 0) {
        status = keys_count(inquiry, revision, &after);
    }
    *ret_is_loss = after.permanent < before.permanent;
    return status;
}

/* Reads the revision that has emptied the prefix. Returns like entry_read(), but
 * TIERKV_GONE if the history lacks it. */
static int last_entry_read(const struct inquiry *inquiry, uint64_t empty, json_t **ret_entry)
{
    int status = entry_read(inquiry, empty + 1, ret_entry);
    if (status != 0) {
        return status;
    }
    /* A restored cluster lacks that revision. A node that lags shows an earlier one instead. */
    struct key_count left = {0};
    if (*ret_entry != NULL) {
        status = keys_count(inquiry, row_number(*ret_entry, "revision"), &left);
    }
    return status == 0 && (*ret_entry == NULL || left.all > 0) ? TIERKV_GONE : status;
}

enum overlay_end overlay_end_judge(struct cli *cli, const char *prefix, uint64_t filled,
                                   uint64_t empty)
{
    const struct inquiry inquiry = {cli, prefix, filled};
    json_t *last = NULL, *previous = NULL;
    bool is_loss = false;
    int status = last_entry_read(&inquiry, empty, &last);
    if (status == 0) {
        status = loss_find(&inquiry, last, &is_loss);
    }
    if (status == 0 && !is_loss && !intent_is_marked(row_text(last, "note"))) {
        status = entry_read(&inquiry, row_number(last, "revision"), &previous);
    }
    if (status == 0 && previous != NULL) {
        status = loss_find(&inquiry, previous, &is_loss);
    }
    json_decref(last);
    json_decref(previous);
    if (status == 0) {
        return is_loss ? OVERLAY_END_UNMARKED : OVERLAY_END_INTENDED;
    }
    const bool is_final = status == TIERKV_GONE || status == TIERKV_REFUSED ||
                          status == TIERKV_NOT_FOUND ||
                          strcmp(tierkv_client_error_code(cli->client), "no_history") == 0;
    return is_final ? OVERLAY_END_FORGOTTEN : OVERLAY_END_UNANSWERED;
}
