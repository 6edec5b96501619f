/* See past.h. */
#include "client/cli/past.h"

#include "base/array.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Changes of the past come at once; nobody waits for more. */
#define QUIET_MS 1

struct past {
    const struct past_range *range;
    uint64_t seen, upto;     /* It has the changes up to `seen` */
    struct tierkv_row *rows; /* Copies */
    size_t n, capacity;
    bool failed;  /* Out of memory */
    bool is_gone; /* The cluster no longer has the changes */
};

/* The last change of a key comes first. */
static int by_key_newest_first(const void *a, const void *b)
{
    const struct tierkv_row *x = a, *y = b;
    int order = row_compare(x, y);
    return order != 0 ? order : (x->revision < y->revision) - (x->revision > y->revision);
}

/* Leaves the last change of each key, by key. */
static void past_unite(struct past *past)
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

/* Makes room for one more: the keys may have changed often. False: out of memory. */
static bool room_make(struct past *past)
{
    if (past->n < past->capacity) {
        return true;
    }
    past_unite(past);
    return array_reserve(&past->rows, &past->capacity, 2 * past->n + 1);
}

static bool row_keep(struct past *past, const struct tierkv_row *row)
{
    bool has_value = row->value != NULL && !past->range->keys_only;
    size_t value_len = has_value ? row->value_len : 0;
    char *copy = room_make(past) ? malloc(row->key_len + value_len + 2) : NULL;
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

/* One poll at a time: a watch would try for ever. An exit code. */
static int changes_read(struct cli *cli, struct past *past)
{
    struct tierkv_watch_options options = {.key = past->range->prefix,
                                           .key_len = strlen(past->range->prefix),
                                           .is_prefix = 1,
                                           .quiet_ms = QUIET_MS};
    uint64_t moved_ms = cli_now_ms(CLOCK_MONOTONIC);
    while (past->seen < past->upto) {
        options.after = past->seen;
        int status = tierkv_watch(cli->client, &options, changes_take, past);
        if (status == TIERKV_GONE) {
            past->is_gone = true;
            return CLI_OK;
        }
        if (status < 0 || past->failed) {
            return past->failed ? cli_no_memory() : cli_report(cli, status);
        }
        moved_ms = past->seen > options.after ? cli_now_ms(CLOCK_MONOTONIC) : moved_ms;
        if (cli_now_ms(CLOCK_MONOTONIC) - moved_ms >= cli->timeout_ms) {
            fprintf(stderr,
                    "tierkv: the node tells no changes after revision %" PRIu64
                    " within the timeout: try another one\n",
                    past->seen);
            return CLI_UNAVAILABLE;
        }
    }
    return CLI_OK;
}

static void list_open(struct cli *cli, const char *prefix, uint64_t revision, bool keys_only,
                      struct rows *ret_rows)
{
    rows_open(ret_rows, cli, prefix, strlen(prefix), revision);
    ret_rows->options.keys_only = keys_only;
    ret_rows->options.delimiter = NULL;
    ret_rows->options.limit = 0;
}

/* Without the changes, the cluster may still list the keys of that revision. An exit code. */
static int lists_compare(struct cli *cli, const struct past_range *range, uint64_t upto,
                         past_difference differs, void *context)
{
    const struct tierkv_row *before = NULL, *after = NULL;
    struct rows then, now;
    list_open(cli, range->prefix, range->revision, false, &then);
    list_open(cli, range->prefix, upto, range->keys_only, &now);
    int code = rows_next(&then, &before);
    code = code == CLI_OK ? rows_next(&now, &after) : code;
    while (code == CLI_OK && (before != NULL || after != NULL)) {
        const int order = before == NULL ? 1 : after == NULL ? -1 : row_compare(before, after);
        if (order < 0) {
            const struct tierkv_row gone = {
                .key = before->key, .key_len = before->key_len, .revision = upto, .deleted = 1};
            code = differs(context, before, &gone);
        } else if (after->revision > range->revision) {
            code = differs(context, order == 0 ? before : NULL, after);
        }
        code = code == CLI_OK && order <= 0 ? rows_next(&then, &before) : code;
        code = code == CLI_OK && order >= 0 ? rows_next(&now, &after) : code;
    }
    rows_close(&then);
    rows_close(&now);
    return code;
}

static bool is_withheld(const struct cli *cli)
{
    return strcmp(tierkv_client_error_code(cli->client), "forbidden") == 0 &&
           strstr(tierkv_client_error_text(cli->client), "secret key") != NULL;
}

static int secret_fail(const struct cli *cli, const struct tierkv_row *row, int status)
{
    const int code = cli_report(cli, status);
    fputs("tierkv: the secret key ", stderr);
    cli_write_line(stderr, row->key, row->key_len, SIZE_MAX);
    fputs(" has changed since then. Ask an administrator, or choose a prefix without it\n", stderr);
    return code;
}

/* Reads what the key was at the revision, and reports it. */
static int key_report(struct cli *cli, const struct tierkv_row *after,
                      const struct past_range *range, past_difference differs, void *context)
{
    struct tierkv_row *before = NULL;
    const int status = tierkv_get_row(cli->client, after->key, after->key_len, cli->level,
                                      range->revision, &before);
    if (status != 0 && is_withheld(cli)) {
        char mask[] = RULEBOOK_MASK;
        const struct tierkv_row masked = {
            .key = after->key, .key_len = after->key_len, .value = mask, .value_len = strlen(mask)};
        return range->masks ? differs(context, &masked, after) : secret_fail(cli, after, status);
    }
    if (status != 0 && status != TIERKV_NOT_FOUND) {
        return cli_report(cli, status);
    }
    const int code = before != NULL || !after->deleted ? differs(context, before, after) : CLI_OK;
    tierkv_row_free(before);
    return code;
}

/* The revision of the node that answers by the level. Any other may lack the latest changes. */
static int revision_now(struct cli *cli, const struct past_range *range, uint64_t *ret_revision)
{
    const struct tierkv_list_options options = {.prefix = range->prefix,
                                                .prefix_len = strlen(range->prefix),
                                                .level = cli->level,
                                                .limit = 1,
                                                .keys_only = 1};
    struct tierkv_rows *rows = NULL;
    int status = tierkv_list(cli->client, &options, &rows);
    *ret_revision = status == 0 ? rows->revision : 0;
    tierkv_rows_free(rows);
    return status;
}

int past_compare(struct cli *cli, const struct past_range *range, past_difference differs,
                 void *context)
{
    struct past past = {.range = range, .seen = range->revision, .upto = range->upto};
    int status = past.upto != 0 ? 0 : revision_now(cli, range, &past.upto);
    if (status == 0 && past.upto < range->revision) {
        fprintf(stderr, "tierkv: the cluster has not reached that revision: it is at %" PRIu64 "\n",
                past.upto);
        return CLI_REFUSED;
    }
    int code = status == 0 ? changes_read(cli, &past) : cli_report(cli, status);
    past_unite(&past);
    code = past.is_gone ? lists_compare(cli, range, past.upto, differs, context) : code;
    for (size_t i = 0; i < past.n && code == CLI_OK && !past.is_gone; i++) {
        code = key_report(cli, &past.rows[i], range, differs, context);
    }
    for (size_t i = 0; i < past.n; i++) {
        free(past.rows[i].key);
    }
    free(past.rows);
    return code;
}
