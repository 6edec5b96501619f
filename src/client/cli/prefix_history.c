/* tierkv history --prefix: prints the revisions that have changed a prefix, newest first, each with
 * its keys.
 *
 * The server limits its work for one page of GET /history, so a page may be short or even empty.
 * Pages are joined until they have enough revisions, or the history ends. The result has the form
 * of one page. Values are not requested, so nothing is secret.
 */
#include "client/cli/prefix_history.h"

#include "base/progress.h"
#include "client/cli/access/access.h"
#include "client/cli/history_columns.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LIMIT_DEFAULT 100

/* ---- Reading the pages ---- */

/* Reads up to `limit` revisions older than `before`. Call json_decref() on *ret_page, even after a
 * failure. Returns 0 or a TIERKV_ code. */
static int page_read(struct cli *cli, const char *prefix, uint64_t before, size_t limit,
                     json_t **ret_page)
{
    char query[128];

    snprintf(query, sizeof(query), "&values=false&level=%s&before=%" PRIu64 "&limit=%zu",
             call_levels[cli->level], before, limit);
    char *target = endpoint_key_target("/history?prefix=", prefix, strlen(prefix), query);
    if (target != NULL && cli->author != NULL) {
        target = endpoint_parameter_add(target, "author", cli->author, strlen(cli->author));
    }
    if (target == NULL) {
        return TIERKV_NO_MEMORY;
    }
    const struct call call = {
        .method = "GET", .target = target, .anywhere = cli->level == TIERKV_LEVEL_STALE};
    const int status = call_write(cli->client, &call, ret_page);
    free(target);
    if (status != 0) {
        return status;
    }
    if (!json_is_array(json_object_get(*ret_page, "revisions")) ||
        row_number(*ret_page, "next") >= before) {
        return call_fail(cli->client, TIERKV_PROTOCOL, "the answer is no page of the history");
    }
    return 0;
}

/* Appends the revisions of all needed pages to the array `revisions`. *ret_page is the last page;
 * call json_decref() on it, even after a failure. Returns 0 or a TIERKV_ code. */
static int pages_read(struct cli *cli, const char *prefix, json_t *revisions, json_t **ret_page)
{
    const size_t limit = cli->limit != 0 ? cli->limit : LIMIT_DEFAULT;
    uint64_t before = cli->before != 0 ? cli->before : UINT64_MAX;

    while (before != 0 && json_array_size(revisions) < limit) {
        json_decref(*ret_page);
        *ret_page = NULL;
        const int status =
            page_read(cli, prefix, before, limit - json_array_size(revisions), ret_page);
        if (status != 0) {
            return status;
        }
        if (json_array_extend(revisions, json_object_get(*ret_page, "revisions")) != 0) {
            return TIERKV_NO_MEMORY;
        }
        before = row_number(*ret_page, "next");
        progress_show(0, 0, "reading the history: revision %" PRIu64, before);
    }
    progress_clear();
    return 0;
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
    printf("    %-8s", row_says(change, "type", "delete") ? "delete" : "put");
    cli_print_line(key, key_len, SIZE_MAX);
    putchar('\n');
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

/* Tells on standard error how to get the older revisions, or else where the history ends. */
static void end_tell(const json_t *page)
{
    const uint64_t next = row_number(page, "next");
    const char *oldest_time = row_text(page, "oldest_time");

    if (next != 0) {
        fprintf(stderr, "tierkv: for older revisions: --before %" PRIu64 "\n", next);
        return;
    }
    fprintf(stderr, "tierkv: the history ends here; it is complete since revision %" PRIu64,
            row_number(page, "oldest"));
    if (*oldest_time != '\0') {
        fprintf(stderr, " (%s)", history_time(oldest_time).text);
    }
    fputc('\n', stderr);
}

static int table_print(const struct cli *cli, const json_t *page)
{
    const json_t *revisions = json_object_get(page, "revisions");
    const struct history_columns widths = history_columns_measure(revisions);

    for (size_t i = 0; i < json_array_size(revisions); i++) {
        const int status = revision_print(json_array_get(revisions, i), widths);
        if (status != 0) {
            return cli_report(cli, status);
        }
    }
    const int code = cli_print_finish();
    end_tell(page);
    return code;
}

int prefix_history(struct cli *cli, const char *prefix)
{
    json_t *revisions = json_array(), *page = NULL;
    int code;

    const int status = pages_read(cli, prefix, revisions, &page);
    if (status != 0) {
        code = cli_report(cli, status);
        goto done;
    }
    if (json_object_set(page, "revisions", revisions) != 0) {
        code = cli_no_memory();
        goto done;
    }
    const bool has_none = json_array_size(revisions) == 0 && cli->before == 0;
    if (has_none) {
        fprintf(stderr, "tierkv: found no change%s of a key that begins with \"",
                cli->author != NULL ? " by that author" : "");
        cli_write_line(stderr, prefix, strlen(prefix), SIZE_MAX);
        fputs("\"\n", stderr);
    }
    if (cli->json) {
        code = access_json_print(page);
    } else {
        code = table_print(cli, page);
    }
    if (code == CLI_OK && has_none) {
        code = CLI_NO;
    }
done:
    json_decref(revisions);
    json_decref(page);
    return code;
}
