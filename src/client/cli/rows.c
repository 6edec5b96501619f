/* Reads the keys of a prefix page by page, and converts, compares and prints them.
 *
 * A row is a key with its value and metadata. A value is lost if the cluster cannot read it because
 * of damage. Format flags are bits of a key's flags in which an import has recorded the key's type
 * and its position in the imported file.
 */
#include "client/cli/rows.h"

#include "base/array.h"
#include "base/key.h"
#include "document/schema/fields.h"

#include "client/cli/changes/patience.h"
#include "client/cli/history/line_diff.h"
#include "client/cli/options.h"
#include "client/cli/overlays/shape.h"
#include "client/cli/own_rights.h"
#include "client/cli/rules/field_types.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define CONTEXT_LINES 3

void rows_open(struct rows *rows, struct cli *cli, const char *prefix, size_t prefix_len,
               uint64_t revision)
{
    *rows = (struct rows){.cli = cli,
                          .options = {.prefix = prefix,
                                      .prefix_len = prefix_len,
                                      .level = cli->level,
                                      .keys_only = cli->keys || cli_list_options.details,
                                      .details = cli_list_options.details,
                                      .delimiter = cli_list_options.delimiter,
                                      .revision = revision,
                                      .peek = 1}};
}

void rows_close(struct rows *rows)
{
    tierkv_rows_free(rows->page);
    free(rows->next);
}

static bool is_loss(const struct rows *rows, int status)
{
    return status == TIERKV_UNAVAILABLE &&
           strcmp(tierkv_client_error_code(rows->cli->client), "corrupt") == 0;
}

/* Reads the value of a row that was listed without it. The value stays NULL if it is lost, or if
 * the key was deleted meanwhile. If the key was deleted, a later write that requires the row's
 * revision fails. Returns 0 or a TIERKV_ code. */
static int value_read(const struct rows *rows, struct tierkv_row *row)
{
    struct tierkv_row *whole = NULL;
    const int status = tierkv_get_row(rows->cli->client, row->key, row->key_len,
                                      rows->options.level, rows->options.revision, &whole);
    if (status != 0) {
        return status == TIERKV_NOT_FOUND || is_loss(rows, status) ? 0 : status;
    }
    const struct tierkv_row listed = *row;
    *row = *whole;
    *whole = listed;
    tierkv_row_free(whole);
    return 0;
}

/* Reads the next page. If a lost value makes the list fail and `takes_lost` is set, lists only the
 * keys from then on, and reads each value separately. Returns 0 or a TIERKV_ code. */
static int page_read(struct rows *rows, struct tierkv_rows **ret_page)
{
    if (!rows->reads_singly) {
        const int status = tierkv_list(rows->cli->client, &rows->options, ret_page);
        if (!rows->takes_lost || rows->options.keys_only || !is_loss(rows, status)) {
            return status;
        }
        rows->reads_singly = true;
        rows->options.keys_only = 1;
    }
    struct tierkv_rows *page = NULL;
    int status = tierkv_list(rows->cli->client, &rows->options, &page);
    for (size_t i = 0; status == 0 && i < page->n; i++) {
        status = value_read(rows, &page->rows[i]);
    }
    if (status != 0) {
        tierkv_rows_free(page);
        return status;
    }
    *ret_page = page;
    return 0;
}

/* Like page_read(), and waits for a busy cluster if the command is patient. It does not wait if no
 * node has ever responded, since the endpoint may be wrong. */
static int page_await(struct rows *rows, struct tierkv_rows **ret_page)
{
    struct tierkv_client *client = rows->cli->client;
    struct patience patience = patience_begin();
    bool has_met = client->met;
    int status;
    do {
        status = page_read(rows, ret_page);
        has_met |= client->met;
    } while (rows->cli->is_patient && has_met && patience_waits(&patience, client, status));
    return status;
}

static int page_next(struct rows *rows)
{
    struct tierkv_rows *page = NULL;
    /* Free the old page first, since each page may have a large value. */
    tierkv_rows_free(rows->page);
    rows->page = NULL;
    rows->options.next = rows->next;
    const int status = page_await(rows, &page);
    if (status != 0) {
        rows->status = status;
        if (rows->silent) {
            return CLI_UNAVAILABLE;
        }
        return cli_report(rows->cli, status);
    }
    free(rows->next);
    rows->page = page;
    rows->next = page->next;
    page->next = NULL;
    rows->revision = page->revision;
    rows->at = 0;
    for (size_t i = 0; i < page->n_prefixes && rows->beginning != NULL; i++) {
        rows->beginning(rows->context, page->prefixes[i]);
    }
    return CLI_OK;
}

int rows_next(struct rows *rows, const struct tierkv_row **ret_row)
{
    while (rows->page == NULL || rows->at == rows->page->n) {
        if (rows->page != NULL && rows->next == NULL) {
            *ret_row = NULL;
            return CLI_OK;
        }
        int code = page_next(rows);
        if (code != CLI_OK) {
            return code;
        }
    }
    *ret_row = &rows->page->rows[rows->at++];
    return CLI_OK;
}

int rows_next_if_allowed(struct rows *rows, const struct tierkv_row **ret_row)
{
    if (rows->page == NULL &&
        !own_rights_may_list(rows->cli, rows->options.prefix, rows->options.prefix_len)) {
        rows->status =
            call_fail(rows->cli->client, TIERKV_REFUSED, "the user may not read these keys");
        return CLI_REFUSED;
    }
    return rows_next(rows, ret_row);
}

int rows_revision_read(struct tierkv_client *client, const char *prefix, enum tierkv_level level,
                       uint64_t *ret_revision)
{
    const struct tierkv_list_options options = {
        .prefix = prefix, .prefix_len = strlen(prefix), .level = level, .limit = 1, .keys_only = 1};
    struct tierkv_rows *page = NULL;

    const int status = tierkv_list(client, &options, &page);
    if (status == 0) {
        *ret_revision = page->revision;
    }
    tierkv_rows_free(page);
    return status;
}

bool row_to_setting(const struct tierkv_row *row, size_t skip, struct settings *settings)
{
    const struct document_key key = rulebook_key(row);
    struct setting *setting = fields_add(settings, &key, skip);
    if (setting != NULL) {
        setting->revision = row->revision;
    }
    return setting != NULL;
}

/* Returns whether the row only marks a folder, as Consul's tools do: its key ends with a slash and
 * its value is empty. If such a key below the prefix has format flags, it came from a file and is a
 * real setting. */
static bool is_folder_marker(const struct tierkv_row *row, size_t skip)
{
    return row->value_len == 0 && row->key[row->key_len - 1] == '/' &&
           (row->key_len == skip || !format_flags_have_shape(row->flags));
}

int rows_to_settings(struct cli *cli, const char *prefix, bool peeks, uint64_t *revision,
                     struct transients *transients, struct settings *settings)
{
    const size_t skip = strlen(prefix);
    const struct tierkv_row *row;
    struct rows rows;
    struct field_types field_types = {0};
    rows_open(&rows, cli, prefix, skip, *revision);
    rows.options.peek = peeks;
    rows.silent = true;
    if (rows.status == 0) {
        rows.status = field_types_read(cli, prefix, &field_types);
    }
    while (rows.status == 0 && rows_next(&rows, &row) == CLI_OK && row != NULL) {
        if (row->key_len == 0 || row->key_len < skip) {
            rows.status = call_fail(cli->client, TIERKV_PROTOCOL, "a key lacks the prefix");
        } else if (transients != NULL && transients->leaves_all && transient_kind(row) != NULL) {
            transients_leave(transients, row);
        } else if (!is_folder_marker(row, skip)) {
            rows.status = row_to_setting(row, skip, settings) ? 0 : TIERKV_NO_MEMORY;
            if (rows.status == 0) {
                field_types_apply_all(&field_types, row, &settings->list[settings->n - 1]);
            }
            if (rows.status == 0 && transients != NULL && transient_kind(row) != NULL) {
                settings->list[settings->n - 1].loss = transient_kind(row);
            }
        }
    }
    const int status = rows.status;
    *revision = *revision != 0 ? *revision : rows.revision;
    rows_close(&rows);
    field_types_free(&field_types);
    return status;
}

int row_compare(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

bool row_equal(const struct tierkv_row *a, const struct tierkv_row *b, bool with_flags)
{
    return a->value != NULL && b->value != NULL && a->value_len == b->value_len &&
           memcmp(a->value, b->value, a->value_len) == 0 && (!with_flags || a->flags == b->flags);
}

/* ---- Reporting a fault of a file ---- */

int cli_file_fail(const char *path, const char *format, ...)
{
    va_list arguments;
    fprintf(stderr, "tierkv: %s: ", strcmp(path, "-") == 0 ? "standard input" : path);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
    return CLI_FAILED;
}

/* ---- Printing rows as diffs and as JSON ---- */

/* Prints the "-" or "+" line of a diff: the key, and its value, a mask or a summary of the value.
 * Prints nothing if `row` is NULL. */
static void side_print(char sign, const struct tierkv_row *row, bool is_hidden, bool is_summed_up)
{
    if (row == NULL) {
        return;
    }
    printf("%c ", sign);
    cli_print_line(row->key, row->key_len, SIZE_MAX);
    putchar('\t');
    if (row->value == NULL) {
        fputs("(lost)", stdout);
    } else if (is_hidden) {
        fputs(RULEBOOK_MASK, stdout);
    } else if (is_summed_up) {
        line_diff_summary_write(stdout, row->value, row->value_len);
    } else {
        cli_print_line(row->value, row->value_len, SIZE_MAX);
    }
    putchar('\n');
}

static bool is_secret(struct cli *cli, const struct tierkv_row *row)
{
    return row != NULL && rulebook_hides(cli, row->key, row->key_len);
}

void row_difference_print(struct cli *cli, const struct tierkv_row *before,
                          const struct tierkv_row *after)
{
    static const struct tierkv_row absent;
    const struct tierkv_row *old = before != NULL ? before : &absent;
    const struct tierkv_row *new = after != NULL ? after : &absent;
    const bool is_hidden = is_secret(cli, before) || is_secret(cli, after);
    const char *context = cli_item(cli, "context");
    const size_t n_context = context != NULL ? strtoul(context, NULL, 10) : CONTEXT_LINES;
    /* Show a line-by-line diff for multi-line values. With --json, which is for scripts, print
     * whole values instead, unless --context is given. */
    const bool has_lines = !is_hidden && (!cli->json || context != NULL) &&
                           (line_diff_has_several_lines(old->value, old->value_len) ||
                            line_diff_has_several_lines(new->value, new->value_len));
    side_print('-', before, is_hidden, has_lines);
    side_print('+', after, is_hidden, has_lines);
    if (has_lines && !line_diff_write(stdout, n_context, old->value, old->value_len, new->value,
                                      new->value_len)) {
        fputs("tierkv: warning: there is no memory to compare these lines\n", stderr);
    }
}

static void number_print(FILE *out, const char *name, uint64_t number)
{
    if (number != 0) {
        fprintf(out, ",\"%s\":%" PRIu64, name, number);
    }
}

bool row_print(FILE *out, const struct tierkv_row *row, const char *type)
{
    json_t *object = json_object();
    bool good = object != NULL &&
                (type == NULL || json_object_set_new(object, "type", json_string(type)) == 0) &&
                row_bytes_set(object, "key", row->key, row->key_len) &&
                (row->value == NULL || row_bytes_set(object, "value", row->value, row->value_len));
    char *text = NULL;
    if (good) {
        text = json_dumps(object, JSON_COMPACT);
    }
    json_decref(object);
    if (text == NULL) {
        return false;
    }
    /* Omit the closing brace, since more members follow. */
    fprintf(out, "%.*s", (int)strlen(text) - 1, text);
    free(text);
    number_print(out, "revision", row->revision);
    number_print(out, "created", row->created);
    number_print(out, "version", row->version);
    number_print(out, "flags", row->flags);
    number_print(out, "expires_ms", row->expires_ms);
    if (row->lease != 0) {
        /* Lease ids are printed as strings, because JavaScript would round such large numbers. */
        fprintf(out, ",\"lease\":\"%" PRIu64 "\"", row->lease);
    }
    if (row->holder != 0) {
        fprintf(out, ",\"lock\":{\"lease\":\"%" PRIu64 "\",\"token\":%" PRIu64 "}", row->holder,
                row->token);
    }
    if (row->tier != NULL) {
        fprintf(out, ",\"size\":%" PRIu64 ",\"tier\":\"%s\",\"heat\":%u", row->size, row->tier,
                row->heat);
    }
    fputc('}', out);
    return true;
}
