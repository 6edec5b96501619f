/* Finds the keys that have changed since an earlier revision, with their old and new versions. The
 * steps are:
 *
 * - Read all changes since that revision with a watch, and keep the last change of each key.
 * - Read the old versions of these keys. Lists fetch keys that lie close together, and single
 *   requests fetch the others.
 * - Pass both versions of each key to the caller's callback, in key order. This is called reporting
 *   the key.
 *
 * If the cluster no longer has the changes, the complete lists of both revisions are compared
 * instead.
 */
#include "client/cli/history/revision_diff.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "base/progress.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* How long the watch waits for a change. Past changes arrive at once, and future changes are not
 * needed. */
#define QUIET_MS 1
/* Minimum number of changed keys whose old versions are fetched with a list request. Fewer keys are
 * read with one request each. */
#define LISTED_MIN 8
/* A list begins with a page of PAGE_KEYS_MIN keys. Later pages grow, up to PAGE_KEYS_MAX. */
#define PAGE_KEYS_MIN 64
#define PAGE_KEYS_MAX 10000
/* Cost model for choosing between lists and single reads. A request for one key costs about as much
 * as REQUEST_ROWS rows of a list. ROW_BYTES bytes of a value cost as much as one more row. */
#define REQUEST_ROWS 32
#define ROW_BYTES    1024

struct past {
    struct cli *cli;
    const struct revision_diff_range *range;
    revision_diff differs;
    void *context;
    /* The changes have been read up to the revision `seen`, and are needed up to the revision
     * `upto`. */
    uint64_t seen, upto;
    struct tierkv_row *rows; /* Copies of the changes that were read */
    size_t n, capacity;
    size_t n_reported;
    /* A list has failed with TIERKV_UNAVAILABLE, so the remaining keys are read one by one. */
    bool avoids_lists;
    bool failed;  /* An allocation has failed */
    bool is_gone; /* The cluster's history no longer has all changes since the earlier revision */
};

/* Comparator for qsort(): orders by key, and the changes of one key from newest to oldest. */
static int by_key_newest_first(const void *a, const void *b)
{
    const struct tierkv_row *x = a, *y = b;
    int order = row_compare(x, y);
    return order != 0 ? order : (x->revision < y->revision) - (x->revision > y->revision);
}

/* Sorts the collected changes by key, and drops all but the last change of each key. */
static void keep_last_changes(struct past *past)
{
    size_t kept = 0;
    if (past->n > 0) {
        qsort(past->rows, past->n, sizeof(*past->rows), by_key_newest_first);
    }
    for (size_t i = 0; i < past->n; i++) {
        if (kept > 0 && row_compare(&past->rows[kept - 1], &past->rows[i]) == 0) {
            free(past->rows[i].key);
        } else {
            past->rows[kept++] = past->rows[i];
        }
    }
    past->n = kept;
}

/* Makes room for one more row. Drops superseded changes before it grows the array, because the same
 * keys may have changed often. Returns false if out of memory. */
static bool room_make(struct past *past)
{
    if (past->n < past->capacity) {
        return true;
    }
    keep_last_changes(past);
    return array_reserve(&past->rows, &past->capacity, 2 * past->n + 1);
}

static bool row_keep(struct past *past, const struct tierkv_row *row)
{
    bool has_value = row->value != NULL && !past->range->keys_only;
    size_t value_len = has_value ? row->value_len : 0;
    if (!room_make(past)) {
        return false;
    }
    char *copy = malloc(row->key_len + value_len + 2);
    if (copy == NULL) {
        return false;
    }
    struct tierkv_row *kept = &past->rows[past->n++];
    *kept = *row;
    kept->key = copy;
    kept->value = has_value ? copy + row->key_len + 1 : NULL;
    kept->value_len = value_len;
    memcpy(kept->key, row->key, row->key_len + 1);
    if (has_value) {
        memcpy(kept->value, row->value, value_len + 1);
    }
    return true;
}

static int changes_take(void *context, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    struct past *past = context;
    for (size_t i = 0; i < n && !past->failed && rows[i].revision <= past->upto; i++) {
        past->failed = !row_keep(past, &rows[i]);
    }
    past->seen = revision;
    return 1;
}

/* Collects the changes up to the revision past->upto. Each watch ends after its first response,
 * because a continuing watch would retry for ever if the nodes failed. Returns an exit code. */
static int changes_read(struct past *past)
{
    struct cli *cli = past->cli;
    struct tierkv_watch_options options = {.key = past->range->prefix,
                                           .key_len = strlen(past->range->prefix),
                                           .is_prefix = 1,
                                           .quiet_ms = QUIET_MS};
    uint64_t moved_ms = cli_now_ms(CLOCK_MONOTONIC);
    while (past->seen < past->upto) {
        options.after = past->seen;
        progress_show(past->seen - past->range->revision, past->upto - past->range->revision,
                      "reading changes: revision %" PRIu64 " of %" PRIu64, past->seen, past->upto);
        int status = tierkv_watch(cli->client, &options, changes_take, past);
        if (status == TIERKV_GONE) {
            past->is_gone = true;
            return CLI_OK;
        }
        if (past->failed) {
            return cli_no_memory();
        }
        if (status < 0) {
            return cli_report(cli, status);
        }
        if (past->seen > options.after) {
            moved_ms = cli_now_ms(CLOCK_MONOTONIC);
        }
        if (cli_now_ms(CLOCK_MONOTONIC) - moved_ms >= cli->timeout_ms) {
            return cli_fail(CLI_UNAVAILABLE,
                            "the node tells no changes after revision %" PRIu64
                            " within the timeout: try another one",
                            past->seen);
        }
    }
    return CLI_OK;
}

/* Reports the changed keys by comparing the lists of both revisions. This is the fallback if the
 * cluster no longer has the changes: it may still be able to list the earlier revision. Returns an
 * exit code. */
static int lists_compare(const struct past *past)
{
    const struct revision_diff_range *range = past->range;
    const struct tierkv_row *before = NULL, *after = NULL;
    struct rows then, now;
    rows_open(&then, past->cli, range->prefix, strlen(range->prefix), range->revision);
    rows_open(&now, past->cli, range->prefix, strlen(range->prefix), past->upto);
    now.options.keys_only = range->keys_only;
    int code = rows_next(&then, &before);
    if (code != CLI_OK) {
        goto done;
    }
    code = rows_next(&now, &after);
    for (size_t n = 0; code == CLI_OK && (before != NULL || after != NULL); n++) {
        progress_show(0, 0, "comparing: key %zu", n);
        const int order = before == NULL ? 1 : after == NULL ? -1 : row_compare(before, after);
        if (order < 0) {
            const struct tierkv_row gone = {.key = before->key,
                                            .key_len = before->key_len,
                                            .revision = past->upto,
                                            .deleted = 1};
            code = past->differs(past->context, before, &gone);
        } else if (after->revision > range->revision) {
            code = past->differs(past->context, order == 0 ? before : NULL, after);
        }
        if (code != CLI_OK) {
            goto done;
        }
        if (order <= 0) {
            code = rows_next(&then, &before);
            if (code != CLI_OK) {
                goto done;
            }
        }
        if (order >= 0) {
            code = rows_next(&now, &after);
        }
    }
done:
    rows_close(&then);
    rows_close(&now);
    return code;
}

bool revision_diff_is_withheld(const struct cli *cli)
{
    return strcmp(cli->client->reason, "secret") == 0;
}

int revision_diff_secret_report(const struct cli *cli, const struct tierkv_row *row, int status)
{
    const int code = cli_report(cli, status);
    fprintf(stderr,
            "tierkv: the secret key %s has changed since then. Ask an administrator, or choose a "
            "prefix without it\n",
            cli_line(row->key, row->key_len, SIZE_MAX).text);
    return code;
}

/* Reports the next changed key, unless it is absent at both revisions. `before` is its old version,
 * or NULL if it did not exist. */
static int key_report(struct past *past, const struct tierkv_row *before)
{
    const struct tierkv_row *after = &past->rows[past->n_reported++];
    progress_show(past->n_reported, past->n, "reading: key %zu of %zu", past->n_reported, past->n);
    if (before == NULL && after->deleted) {
        return CLI_OK;
    }
    return past->differs(past->context, before, after);
}

/* Reads the old version of the next changed key with a single request, and reports the key. */
static int key_read(struct past *past)
{
    struct cli *cli = past->cli;
    const struct tierkv_row *after = &past->rows[past->n_reported];
    struct tierkv_row *before = NULL;
    const int status = call_peek_row(cli->client, after->key, after->key_len, cli->level,
                                     past->range->revision, &before);
    if (status != 0 && revision_diff_is_withheld(cli)) {
        char mask[] = RULEBOOK_MASK;
        const struct tierkv_row masked = {
            .key = after->key, .key_len = after->key_len, .value = mask, .value_len = strlen(mask)};
        if (!past->range->masks) {
            return revision_diff_secret_report(cli, after, status);
        }
        return key_report(past, &masked);
    }
    if (status != 0 && status != TIERKV_NOT_FOUND) {
        return cli_report(cli, status);
    }
    const int code = key_report(past, before);
    tierkv_row_free(before);
    return code;
}

/* Reports the changed keys that this page of old versions covers, stopping before past->rows[end].
 * A key that the page skips did not exist at the old revision. *ret_waste is the cost of the
 * unchanged keys that were listed in vain, counted in rows of a list. */
static int page_report(struct past *past, const struct tierkv_rows *page, size_t end,
                       size_t *ret_waste)
{
    int code = CLI_OK;
    *ret_waste = 0;
    for (size_t i = 0;
         code == CLI_OK && past->n_reported < end && (i < page->n || page->next == NULL);) {
        const int order =
            i < page->n ? row_compare(&page->rows[i], &past->rows[past->n_reported]) : 1;
        if (order < 0) {
            *ret_waste += 1 + page->rows[i].value_len / ROW_BYTES;
        } else {
            code = key_report(past, order == 0 ? &page->rows[i] : NULL);
        }
        i += order <= 0;
    }
    return code;
}

/* Reports changed keys below the index `end` by listing their common prefix at the old revision.
 * Stops when listing costs more than reading each key. A failed list is not an error, because an
 * unchanged key may have caused it; the caller handles the remaining keys. */
static int keys_list(struct past *past, size_t end, size_t prefix_len)
{
    struct tierkv_list_options options = {.prefix = past->rows[past->n_reported].key,
                                          .prefix_len = prefix_len,
                                          .level = past->cli->level,
                                          .limit = PAGE_KEYS_MIN,
                                          .revision = past->range->revision,
                                          .peek = 1};
    struct tierkv_rows *last = NULL;
    int code = CLI_OK;
    for (bool pays = true; pays && code == CLI_OK && past->n_reported < end;) {
        struct tierkv_rows *page = NULL;
        const size_t first = past->n_reported;
        size_t waste;
        const int status = tierkv_list(past->cli->client, &options, &page);
        if (status != 0) {
            past->avoids_lists = status == TIERKV_UNAVAILABLE;
            break;
        }
        code = page_report(past, page, end, &waste);
        pays = (past->n_reported - first) * REQUEST_ROWS >= waste;
        options.next = page->next;
        options.limit = (unsigned)number_min(waste > 0 ? (size_t)4 * options.limit
                                                       : end - past->n_reported + PAGE_KEYS_MIN,
                                             PAGE_KEYS_MAX);
        tierkv_rows_free(last);
        last = page;
    }
    tierkv_rows_free(last);
    return code;
}

/* Reports all changed keys below the index `end`. Tries a list of their common prefix first. Groups
 * the remaining keys by their next byte, and calls itself for each group. */
static int keys_report(struct past *past, size_t end)
{
    const struct tierkv_row *first = &past->rows[past->n_reported], *last = &past->rows[end - 1];
    int code = CLI_OK;
    if (end - past->n_reported < LISTED_MIN || past->avoids_lists) {
        while (code == CLI_OK && past->n_reported < end) {
            code = key_read(past);
        }
        return code;
    }
    const size_t shared =
        key_shared(first->key, last->key, number_min(first->key_len, last->key_len));
    code = keys_list(past, end, shared);
    while (code == CLI_OK && past->n_reported < end) {
        first = &past->rows[past->n_reported];
        size_t part = past->n_reported + 1;
        while (part < end && first->key_len > shared &&
               past->rows[part].key[shared] == first->key[shared]) {
            part++;
        }
        code = keys_report(past, part);
    }
    return code;
}

int revision_diff_compare(struct cli *cli, const struct revision_diff_range *range,
                          revision_diff differs, void *context)
{
    struct past past = {.cli = cli,
                        .range = range,
                        .differs = differs,
                        .context = context,
                        .seen = range->revision,
                        .upto = range->upto};
    int status = 0;
    if (past.upto == 0) {
        status = rows_revision_read(cli->client, range->prefix, cli->level, &past.upto);
    }
    if (status == 0 && past.upto < range->revision) {
        return cli_fail(CLI_REFUSED, "the cluster has not reached that revision: it is at %" PRIu64,
                        past.upto);
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    int code = changes_read(&past);
    keep_last_changes(&past);
    if (code == CLI_OK && past.is_gone) {
        code = lists_compare(&past);
    } else if (code == CLI_OK && past.n > 0) {
        code = keys_report(&past, past.n);
    }
    progress_clear();
    for (size_t i = 0; i < past.n; i++) {
        free(past.rows[i].key);
    }
    free(past.rows);
    return code;
}
