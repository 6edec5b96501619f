/* Refuses prefixes that end within a name. The stored keys decide only the advice: a command must
 * mean the same on the day when somebody adds a folder with a similar name. */
#include "client/cli/prefix.h"

#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATORS "/.:-_"

enum prefix_finding prefix_history_search(const struct cli *cli, const char *prefix,
                                          size_t n_pages_max)
{
    char query[64] = "&limit=1&values=false";
    const size_t query_len = strlen(query);
    for (size_t i = 0; i < n_pages_max; i++) {
        char *target = endpoint_key_target("/history?prefix=", prefix, strlen(prefix), query);

        json_t *page = NULL;
        const bool is_read =
            call_write_at(cli->client, target, (struct call){.method = "GET"}, &page) == 0;
        const bool is_found = json_array_size(json_object_get(page, "revisions")) > 0;
        const uint64_t next = row_number(page, "next");
        json_decref(page);
        if (!is_read) {
            break;
        }
        if (is_found || next == 0) {
            return is_found ? PREFIX_FOUND : PREFIX_ABSENT;
        }
        snprintf(query + query_len, sizeof(query) - query_len, "&before=%" PRIu64, next);
    }
    return PREFIX_UNKNOWN;
}

bool prefix_is_unknown(const struct cli *cli, const char *prefix)
{
    const struct tierkv_list_options first = {
        .prefix = prefix, .prefix_len = strlen(prefix), .limit = 1, .keys_only = 1, .peek = 1};
    struct tierkv_rows *rows = NULL;
    const bool is_empty = tierkv_list(cli->client, &first, &rows) == 0 && rows->n == 0;
    tierkv_rows_free(rows);
    return is_empty && prefix_history_search(cli, prefix, SIZE_MAX) == PREFIX_ABSENT;
}

void prefix_separators_advise(const struct cli *cli, const char *prefix)
{
    char longer[TIERKV_LONG_KEY_BYTES_MAX + 1];
    int status = 0;
    for (const char *end = SEPARATORS; *end != '\0' && (status == 0 || status == TIERKV_REFUSED);
         end++) {
        snprintf(longer, sizeof(longer), "%s%c", prefix, *end);
        const struct tierkv_list_options first = {
            .prefix = longer, .prefix_len = strlen(longer), .limit = 1, .keys_only = 1, .peek = 1};
        struct tierkv_rows *rows = NULL;
        status = tierkv_list(cli->client, &first, &rows);
        if (status == 0 && (rows->n > 0 || prefix_history_search(cli, longer, 1) == PREFIX_FOUND)) {
            fprintf(stderr, "tierkv: there are keys with the prefix '%s'\n",
                    cli_line_of(longer).text);
        }
        tierkv_rows_free(rows);
    }
}

static int half_name_refuse(const struct cli *cli, const char *prefix, const char *advice)
{
    char *folder = cli_folder(prefix);
    if (folder == NULL) {
        return cli_no_memory();
    }
    const bool is_whole = strcmp(folder, prefix) == 0;
    free(folder);
    if (is_whole || cli->force) {
        return CLI_OK;
    }
    return cli_fail(CLI_USAGE,
                    "the prefix %s also matches longer names, so nothing was changed. %s. For all "
                    "that begins so, add --force",
                    cli_line_of(prefix).text, advice);
}

static int keys_check(const struct cli *cli, const char *prefix, const char *advice)
{
    const int code = half_name_refuse(cli, prefix, advice);
    if (code == CLI_USAGE) {
        prefix_separators_advise(cli, prefix);
    }
    return code;
}

int prefix_check(const struct cli *cli, const char *prefix)
{
    return keys_check(cli, prefix,
                      "End it with the separator of your keys, such as a slash or a dot");
}

int prefix_of_dump_check(const struct cli *cli, const char *prefix)
{
    return keys_check(
        cli, prefix, "Run tierkv export again, and end its prefix with the separator of your keys");
}

int prefix_of_services_check(const struct cli *cli, const char *prefix)
{
    return half_name_refuse(cli, prefix, "For one service, write --service instead");
}
