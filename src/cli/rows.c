/* See rows.h. */
#include "cli/rows.h"

#include "client/row.h"
#include "common/key.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

void rows_open(struct rows *rows, struct cli *cli, const char *prefix, size_t prefix_len,
               uint64_t revision)
{
    *rows = (struct rows){.cli = cli,
                          .options = {.prefix = prefix,
                                      .prefix_len = prefix_len,
                                      .level = cli->level,
                                      .limit = (unsigned)cli->limit,
                                      .keys_only = cli->keys || cli->details,
                                      .details = cli->details,
                                      .delimiter = cli->delimiter,
                                      .revision = revision,
                                      .peek = 1}};
}

void rows_close(struct rows *rows)
{
    tierkv_rows_free(rows->page);
    free(rows->next);
    free(rows->prefix);
}

static int page_next(struct rows *rows)
{
    struct tierkv_rows *page = NULL;
    rows->options.next = rows->next;
    int status = tierkv_list(rows->cli->client, &rows->options, &page);
    if (status != 0) {
        rows->status = status;
        return rows->silent ? CLI_UNAVAILABLE : cli_report(rows->cli, status);
    }
    tierkv_rows_free(rows->page);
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

int row_compare(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

/* ---- Exported files ---- */

static int by_key(const void *a, const void *b)
{
    return row_compare(a, b);
}

static int file_fail(const char *path, const char *what)
{
    fprintf(stderr, "tierkv: %s: %s\n", strcmp(path, "-") == 0 ? "standard input" : path, what);
    return CLI_FAILED;
}

int cli_file_read(const char *path, size_t bytes_max, char **ret_text, size_t *ret_n)
{
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    size_t capacity = 1 << 16, n = 0;
    char *text = malloc(capacity + 1);
    if (in == NULL) {
        free(text);
        return file_fail(path, strerror(errno));
    }
    while (text != NULL) {
        n += fread(text + n, 1, capacity - n, in);
        if (n < capacity || n > bytes_max) {
            break;
        }
        capacity *= 2;
        char *longer = realloc(text, capacity + 1);
        if (longer == NULL) {
            free(text);
        }
        text = longer;
    }
    int cause = ferror(in) ? errno : 0;
    if (in != stdin) {
        fclose(in);
    }
    if (text == NULL || cause != 0) {
        free(text);
        return file_fail(path, strerror(text == NULL ? ENOMEM : cause));
    }
    if (n > bytes_max) {
        char what[64];
        snprintf(what, sizeof(what), "has more than %zu bytes", bytes_max);
        free(text);
        (void)file_fail(path, what);
        return CLI_REFUSED;
    }
    text[n] = '\0';
    *ret_text = text;
    *ret_n = n;
    return CLI_OK;
}

/* Says where the text is no JSON, or how it is encoded. */
static int json_fail(const char *path, const char *text, size_t n)
{
    char what[sizeof(((json_error_t *)NULL)->text) + 64];
    json_error_t error;
    json_t *root = json_loadb(text, n, JSON_ALLOW_NUL, &error);
    json_decref(root);
    if (n > 1 && (text[0] == '\0' || text[1] == '\0' || (text[0] & 0xfe) == 0xfe)) {
        return file_fail(path, "is UTF-16: save it as UTF-8");
    }
    snprintf(what, sizeof(what), "is not JSON: line %d, column %d: %s", error.line, error.column,
             error.text);
    return file_fail(path, what);
}

/* Takes the rows of a document. Returns what is wrong with it, or NULL. */
static const char *document_read(struct rows *rows, const json_t *root)
{
    const json_t *keys = json_object_get(root, "keys"), *one;
    struct tierkv_row beginning = {0};
    size_t i;

    if (!json_is_array(keys)) {
        return "is not a file of tierkv export: it has no list of keys";
    }
    rows->page->rows = calloc(json_array_size(keys) + 1, sizeof(*rows->page->rows));
    if (rows->page->rows == NULL) {
        return strerror(ENOMEM);
    }
    json_array_foreach(keys, i, one)
    {
        struct tierkv_row *row = &rows->page->rows[rows->page->n++];
        if (row_read(one, row) != 0 || row->key_len == 0 || row->value == NULL) {
            return "a member of \"keys\" has no key or no value, or one that is not base64";
        }
    }
    qsort(rows->page->rows, rows->page->n, sizeof(*rows->page->rows), by_key);
    const json_t *prefix = json_object_get(root, "prefix");
    if (prefix != NULL && row_read(prefix, &beginning) == 0) {
        rows->prefix = beginning.key;
        rows->prefix_len = beginning.key_len;
        beginning.key = NULL;
    }
    row_close(&beginning);
    return NULL;
}

int rows_open_file(struct rows *rows, struct cli *cli, const char *path)
{
    char *text = NULL;
    size_t n = 0;
    *rows = (struct rows){.cli = cli, .page = calloc(1, sizeof(*rows->page))};
    int code = rows->page != NULL ? cli_file_read(path, SIZE_MAX, &text, &n)
                                  : file_fail(path, strerror(ENOMEM));
    if (code != CLI_OK) {
        return code;
    }
    size_t mark = n >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0; /* Of an editor */
    json_t *root = row_json_load(text + mark, n - mark);
    code = root != NULL ? CLI_OK : json_fail(path, text + mark, n - mark);
    free(text);
    if (code != CLI_OK) {
        return code;
    }
    const char *wrong = document_read(rows, root);
    rows->revision = row_number(root, "revision");
    json_decref(root);
    return wrong == NULL ? CLI_OK : file_fail(path, wrong);
}

/* ---- Printing ---- */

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
    char *text = good ? json_dumps(object, JSON_COMPACT) : NULL;
    json_decref(object);
    if (text == NULL) {
        return false;
    }
    fprintf(out, "%.*s", (int)strlen(text) - 1, text); /* Without the closing brace */
    free(text);
    number_print(out, "revision", row->revision);
    number_print(out, "created", row->created);
    number_print(out, "version", row->version);
    number_print(out, "flags", row->flags);
    number_print(out, "expires_ms", row->expires_ms);
    if (row->lease != 0) { /* Ids are texts: JavaScript would round them */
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
