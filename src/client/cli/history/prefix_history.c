/* tierkv history --prefix: prints the revisions that have changed a prefix, newest first, each with
 * its keys. With --count it adds them up for each author instead, one page at a time.
 *
 * The server limits its work for one page of GET /history, so a page may be short or even empty.
 * Pages are joined until they have enough revisions, or the history ends. The result has the form
 * of one page. Values are not requested, so nothing is secret.
 */
#include "client/cli/history/prefix_history.h"

#include "base/progress.h"
#include "client/cli/access/access.h"
#include "client/cli/history/history_columns.h"
#include "client/cli/history/history_count.h"
#include "client/cli/options.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_DEFAULT 100

struct reading {
    struct cli *cli;
    const char *prefix;
    uint64_t since;
    json_t *page;                /* The last page that was read */
    json_t *revisions;           /* Those to print */
    struct history_count *count; /* With --count this takes the revisions instead */
};

/* ---- Reading the pages ---- */

void prefix_history_cut(json_t *page, const char *name, uint64_t since)
{
    json_t *entries = json_object_get(page, name);
    size_t n = json_array_size(entries);

    while (n > 0 && row_number(json_array_get(entries, n - 1), "revision") <= since) {
        json_array_remove(entries, --n);
    }
    if (since != 0 && row_number(page, "next") - 1 <= since) {
        json_object_del(page, "next");
    }
}

/* Reads up to `limit` revisions older than `before`. Unless `start` is NULL, it omits the keys before
 * that one. Call json_decref() on *ret_page, even after a failure. Returns 0 or a TIERKV_ code. */
static int page_read(const struct reading *reading, uint64_t before, size_t limit,
                     const char *start, size_t start_len, json_t **ret_page)
{
    const struct cli *cli = reading->cli;
    char query[128];

    snprintf(query, sizeof(query), "&values=false&level=%s&before=%" PRIu64 "&limit=%zu",
             call_levels[cli->level], before, limit);
    char *target =
        endpoint_key_target("/history?prefix=", reading->prefix, strlen(reading->prefix), query);
    /* `start` continues a known revision. A search for its author would read many others. */
    if (start != NULL) {
        target = endpoint_parameter_add(target, "start", start, start_len);
    } else {
        target = endpoint_text_add(target, "author", cli->author);
    }
    const int status = call_write_at(
        cli->client, target,
        (struct call){.method = "GET", .anywhere = cli->level == TIERKV_LEVEL_STALE}, ret_page);
    if (status != 0) {
        return status;
    }
    if (!json_is_array(json_object_get(*ret_page, "revisions")) ||
        row_number(*ret_page, "next") >= before) {
        return call_fail(cli->client, TIERKV_PROTOCOL, "the answer is no page of the history");
    }
    return 0;
}

/* Reads the page whose first revision continues `revision`, behind the last key that this lists.
 * Returns like page_read(). */
static int sequel_read(const struct reading *reading, const json_t *revision, json_t **ret_page)
{
    const json_t *changes = json_object_get(revision, "changes");
    char *last = NULL;
    size_t last_len = 0;

    int status = row_bytes_read(json_array_get(changes, json_array_size(changes) - 1), "key", &last,
                                &last_len);
    if (status != 0 || last == NULL) {
        return status;
    }
    /* With its NUL, the last key becomes the next possible one. */
    status =
        page_read(reading, row_number(revision, "revision") + 1, 1, last, last_len + 1, ret_page);
    free(last);
    return status;
}

/* Counts a revision, and its keys. A page lists only the first keys of a large revision. */
static int revision_count(const struct reading *reading, const json_t *revision)
{
    const uint64_t number = row_number(revision, "revision");
    json_t *page = NULL;

    int code = history_count_revision(reading->count, revision);
    while (code == CLI_OK && row_number(revision, "revision") == number &&
           history_count_keys(reading->count, json_object_get(revision, "changes")) &&
           row_number(revision, "more") > 0) {
        json_t *sequel = NULL;
        progress_show(0, 0, "reading the history: revision %" PRIu64, number);
        const int status = sequel_read(reading, revision, &sequel);
        if (status != 0) {
            code = cli_report(reading->cli, status);
        }
        json_decref(page);
        page = sequel;
        revision = json_array_get(json_object_get(page, "revisions"), 0);
    }
    json_decref(page);
    return code;
}

static int revision_take(const struct reading *reading, json_t *revision)
{
    if (reading->count != NULL) {
        return revision_count(reading, revision);
    }
    if (json_array_append(reading->revisions, revision) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

/* Takes the revisions of all needed pages. A count leaves reading->revisions empty, so no limit ends
 * it. */
static int pages_read(struct reading *reading)
{
    const struct cli *cli = reading->cli;
    const size_t usual = reading->count != NULL ? PREFIX_HISTORY_LIMIT_MAX : LIMIT_DEFAULT;
    const size_t limit = cli->limit != 0 ? cli->limit : usual;
    uint64_t before = cli->before != 0 ? cli->before : UINT64_MAX;
    int code = CLI_OK;

    while (code == CLI_OK && before != 0 && json_array_size(reading->revisions) < limit) {
        json_decref(reading->page);
        reading->page = NULL;
        const int status = page_read(reading, before, limit - json_array_size(reading->revisions),
                                     NULL, 0, &reading->page);
        if (status != 0) {
            return cli_report(cli, status);
        }
        prefix_history_cut(reading->page, "revisions", reading->since);
        const json_t *revisions = json_object_get(reading->page, "revisions");
        for (size_t i = 0; i < json_array_size(revisions) && code == CLI_OK; i++) {
            code = revision_take(reading, json_array_get(revisions, i));
        }
        before = row_number(reading->page, "next");
        progress_show(0, 0, "reading the history: revision %" PRIu64, before);
    }
    progress_clear();
    return code;
}

/* ---- Printing ---- */

/* Prints the line of one changed key. Returns 0 or a TIERKV_ code. */
static int change_print(const json_t *change)
{
    char *key = NULL;
    size_t key_len = 0;

    const int status = row_bytes_read(change, "key", &key, &key_len);
    if (status != 0) {
        return status;
    }
    printf("    %-8s%s\n", row_says(change, "type", "delete") ? "delete" : "put",
           cli_line(key, key_len, SIZE_MAX).text);
    free(key);
    return 0;
}

/* Prints the line of a revision, and those of its keys. Returns 0 or a TIERKV_ code. */
static int revision_print(const json_t *revision, struct history_columns widths)
{
    const json_t *changes = json_object_get(revision, "changes");
    const uint64_t n_more = row_number(revision, "more");
    const uint64_t n_keys = json_array_size(changes) + n_more;

    (void)history_columns_print(widths, revision);
    printf("%" PRIu64 " key%s\n", n_keys, n_keys == 1 ? "" : "s");
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const int status = change_print(json_array_get(changes, i));
        if (status != 0) {
            return status;
        }
    }
    if (n_more > 0) {
        printf("    and %" PRIu64 " more\n", n_more);
    }
    return 0;
}

/* Tells on standard error how to get the older revisions, or else where the history ends, if
 * that is after --since. */
static void end_tell(const struct reading *reading)
{
    const json_t *page = reading->page;
    const bool has_since = cli_item(reading->cli, "since") != NULL;
    const uint64_t next = row_number(page, "next");
    const char *oldest_time = row_text(page, "oldest_time");

    if (next != 0) {
        fprintf(stderr, "tierkv: for older revisions: --before %" PRIu64 "\n", next);
        if (has_since) {
            fputs("tierkv: for all of them, counted by author: --count\n", stderr);
        }
        return;
    }
    if (has_since && reading->since + 1 >= row_number(page, "oldest")) {
        return;
    }
    fprintf(stderr, "tierkv: the history ends here; it is complete since revision %" PRIu64,
            row_number(page, "oldest"));
    if (*oldest_time != '\0') {
        fprintf(stderr, " (%s)", history_time(oldest_time).text);
    }
    fputc('\n', stderr);
}

static int revisions_print(const struct cli *cli, const json_t *revisions)
{
    const struct history_columns widths = history_columns_measure(revisions);

    for (size_t i = 0; i < json_array_size(revisions); i++) {
        const int status = revision_print(json_array_get(revisions, i), widths);
        if (status != 0) {
            return cli_report(cli, status);
        }
    }
    return cli_print_finish();
}

/* Puts the result into the last page, and prints that. */
static int result_print(const struct reading *reading)
{
    const struct cli *cli = reading->cli;
    json_t *page = reading->page, *result = reading->revisions;

    if (reading->count != NULL) {
        result = history_count_result(reading->count, !cli->json);
        json_object_del(page, "revisions");
        if (json_object_set_new(page, "authors", result) != 0) {
            return cli_no_memory();
        }
    } else if (json_object_set(page, "revisions", result) != 0) {
        return cli_no_memory();
    }
    const bool has_none = json_array_size(result) == 0 && cli->before_text == NULL;
    if (has_none) {
        fprintf(stderr, "tierkv: found no change%s of a key that begins with \"%s\"\n",
                cli->author != NULL ? " by that author" : "", cli_line_of(reading->prefix).text);
    }
    int code;
    if (cli->json) {
        code = access_json_print(page);
    } else if (reading->count != NULL) {
        code = cli_print_table(result);
    } else {
        code = revisions_print(cli, result);
    }
    if (!cli->json) {
        end_tell(reading);
    }
    return code == CLI_OK && has_none ? CLI_NO : code;
}

int prefix_history(struct cli *cli, const char *prefix, uint64_t since)
{
    struct history_count count = {0};
    struct reading reading = {.cli = cli,
                              .prefix = prefix,
                              .since = since,
                              .revisions = json_array(),
                              .count = cli_item(cli, "count") != NULL ? &count : NULL};

    int code = pages_read(&reading);
    if (code == CLI_OK) {
        code = result_print(&reading);
    }
    history_count_free(&count);
    json_decref(reading.revisions);
    json_decref(reading.page);
    return code;
}
