/* Requests on a single key that libtierkv does not offer: conditional puts, patches, and reads of a
 * part of a JSON value or of an earlier value. */
#include "client/cli/key.h"

#include "client/cli/overlays/shape.h"
#include "client/cli/own_rights.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

const char *cli_key_condition(uint64_t revision, char buffer[static CLI_CONDITION_BYTES])
{
    snprintf(buffer, CLI_CONDITION_BYTES, "If-Match: \"%" PRIu64 "\"", revision);
    return revision != 0 ? buffer : "If-None-Match: *";
}

/* Returns a key's `flags` without those bits that record the old value's type (SETTING_QUOTED,
 * SETTING_BARE) and do not fit the new value. Both bits are cleared if only one of the values is a
 * list. SETTING_BARE is also cleared if the value becomes empty. */
static uint64_t flags_fit(uint64_t flags, const char *old, size_t old_len, const char *value,
                          size_t value_len)
{
    const bool is_alike = (old_len > 0 && *old == '[') == (value_len > 0 && *value == '[');
    if (!format_flags_have_shape(flags)) {
        return flags;
    }
    if (!is_alike) {
        return flags & ~(uint64_t)(SETTING_QUOTED | SETTING_BARE);
    }
    return value_len == 0 && old_len > 0 ? flags & ~(uint64_t)SETTING_BARE : flags;
}

int cli_key_shape_keep(struct cli *cli, const struct cli_key_write *write, char *query,
                       size_t capacity)
{
    struct tierkv_list_options options = {.prefix = write->key,
                                          .prefix_len = strlen(write->key),
                                          .limit = 1,
                                          .keys_only = 1,
                                          .peek = 1};
    struct tierkv_rows *page = NULL;

    if (!own_rights_may_list(cli, options.prefix, options.prefix_len)) {
        return CLI_OK;
    }
    int status = tierkv_list(cli->client, &options, &page);
    if (status == 0 && page->n > 0 && page->rows[0].key_len == options.prefix_len &&
        format_flags_have_shape(page->rows[0].flags) &&
        (page->rows[0].flags & (SETTING_QUOTED | SETTING_BARE)) != 0) {
        tierkv_rows_free(page);
        /* Read the old value too, to check whether its type fits the new value. */
        options.keys_only = 0;
        status = tierkv_list(cli->client, &options, &page);
    }
    if (status != 0) {
        const bool is_damaged = strcmp(tierkv_client_error_code(cli->client), "corrupt") == 0;
        if (status == TIERKV_UNREACHABLE || (status == TIERKV_UNAVAILABLE && !is_damaged)) {
            return cli_report(cli, status);
        }
        return CLI_OK;
    }
    uint64_t flags =
        page->n > 0 && page->rows[0].key_len == options.prefix_len ? page->rows[0].flags : 0;
    if (flags != 0 && !options.keys_only) {
        flags = flags_fit(flags, page->rows[0].value, page->rows[0].value_len, write->body,
                          write->body_len);
    }
    tierkv_rows_free(page);
    if (format_flags_have_shape(flags)) {
        if (format_flags_are_wide(flags) && (flags & SETTING_REFERENCES) != 0 &&
            memmem(write->body, write->body_len, "${", 2) == NULL) {
            /* Clear the flags that mark the value as containing references to variables. The new
             * value has no ${…} reference, so a dollar sign in it is literal, as in pa$word. */
            flags &= ~(uint64_t)(SETTING_REFERENCES | SETTING_LOOSE_WORDS);
        }
        snprintf(query, capacity, "?flags=%" PRIu64, flags);
    }
    return CLI_OK;
}

int cli_key_write(struct cli *cli, const struct cli_key_write *write)
{
    char condition[CLI_CONDITION_BYTES];
    const struct call call = {
        .method = write->is_patch ? "PATCH" : "PUT",
        .body = write->body,
        .body_len = write->body_len,
        .content_type =
            write->is_patch ? "application/merge-patch+json" : "application/octet-stream",
        .header = write->is_conditional ? cli_key_condition(write->revision, condition) : NULL,
        .once = true,
        .write = true};
    json_t *root = NULL;

    const int status = call_write_key(cli->client, "/key/", write->key, strlen(write->key),
                                      write->query, call, &root);
    if (status != 0) {
        return cli_report(cli, status);
    }
    const int code = cli_print_revision(row_number(root, "revision"), cli->json);
    json_decref(root);
    return code;
}

int cli_key_print(struct cli *cli, const char *key)
{
    struct exchange_answer answer;
    char query[64], *target;
    const char *pointer = cli_key_options.pointer;

    const int n = snprintf(query, sizeof(query), "?level=%s%s", call_levels[cli->level],
                           pointer == NULL ? "&raw" : "");
    if (cli->revision != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&revision=%" PRIu64, cli->revision);
    }
    int status = call_target(cli->client, "/key/", key, strlen(key), query, &target);
    if (status != 0) {
        return cli_report(cli, status);
    }
    status = call_run_at(
        cli->client, endpoint_text_add(target, "pointer", pointer),
        (struct call){.method = "GET", .anywhere = cli->level == TIERKV_LEVEL_STALE}, &answer);
    if (status != 0) {
        return cli_report(cli, status);
    }
    const int code = cli_print_value(cli, key, answer.body, answer.body_len, answer.etag);
    exchange_answer_free(&answer);
    return code;
}
