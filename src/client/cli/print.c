/* Prints the results of commands: as raw bytes, JSON, aligned lines or tables. */
#include "base/file.h"
#include "client/cli/cli.h"
#include "client/cli/output_filter.h"
#include "client/library/row.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define COLUMNS_MAX    16
#define PATH_BYTES_MAX 256

int cli_print_finish(void)
{
    if (fflush(stdout) != 0 || ferror(stdout)) {
        return cli_report_errno("standard output");
    }
    return CLI_OK;
}

static int report_not_understood(void)
{
    return cli_fail(CLI_FAILED, "the node's answer was not understood");
}

int cli_print_value(const struct cli *cli, const char *key, const void *value, size_t value_len,
                    uint64_t mod_revision)
{
    if (!cli->json) {
        return cli_print_bytes(value, value_len);
    }
    json_t *object = json_object();
    if (object == NULL || !row_bytes_set(object, "key", key, strlen(key)) ||
        !row_bytes_set(object, "value", value, value_len) ||
        json_object_set_new(object, "mod_revision", json_integer((json_int_t)mod_revision)) != 0) {
        json_decref(object);
        return cli_no_memory();
    }
    return cli_print_json_new(object);
}

int cli_print_bytes(const void *bytes, size_t length)
{
    if (!isatty(STDOUT_FILENO)) {
        if (file_write(STDOUT_FILENO, bytes, length, FILE_STREAM) != 0) {
            return cli_report_errno("standard output");
        }
        return CLI_OK;
    }
    fwrite(bytes, 1, length, stdout);
    putchar('\n');
    return cli_print_finish();
}

size_t cli_columns(void)
{
    struct winsize size;

    return isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0
               ? size.ws_col
               : SIZE_MAX;
}

/* Copies the first character of `bytes` to `out`, escaped unless it is printable. `is_text` says
 * that the bytes are valid UTF-8. Returns the number of bytes consumed. */
static size_t character_show(const unsigned char *bytes, size_t left, bool is_text, char out[8])
{
    const size_t n = is_text && bytes[0] >= 0x80 ? output_filter_printable(bytes, left) : 0;

    if (n > 0) {
        memcpy(out, bytes, n);
        out[n] = '\0';
        return n;
    }
    if (bytes[0] == '\n' || bytes[0] == '\t' || bytes[0] == '\\') {
        snprintf(out, 8, "\\%c", bytes[0] == '\n' ? 'n' : bytes[0] == '\t' ? 't' : '\\');
    } else if (bytes[0] >= ' ' && bytes[0] < 0x7f) {
        snprintf(out, 8, "%c", bytes[0]);
    } else {
        snprintf(out, 8, "\\x%02x", bytes[0]);
    }
    return 1;
}

/* Returns the number of terminal columns that an output of character_show() takes. */
static size_t width_of(const char *shown)
{
    return (unsigned char)shown[0] < 0x80 ? strlen(shown) : 1;
}

void cli_write_line(FILE *out, const void *value, size_t n, size_t columns)
{
    json_t *text = json_stringn(n > 0 ? value : "", n); /* NULL if the value is not UTF-8 */
    const unsigned char *bytes = value;
    size_t used = 0, fits = 0;
    char shown[8];

    for (size_t at = 0; at < n && used <= columns;) {
        /* Remember where to cut the value so that one column is left for the ellipsis. */
        fits = used < columns ? at : fits;
        at += character_show(bytes + at, n - at, text != NULL, shown);
        used += width_of(shown);
    }
    bool whole = used <= columns;
    for (size_t at = 0; at < (whole ? n : fits);) {
        at += character_show(bytes + at, n - at, text != NULL, shown);
        fputs(shown, out);
    }
    fputs(whole ? "" : "…", out);
    json_decref(text);
}

void cli_print_line(const void *value, size_t n, size_t columns)
{
    cli_write_line(stdout, value, n, columns);
}

struct cli_line cli_line(const void *value, size_t n, size_t columns)
{
    struct cli_line line = {""};

    FILE *out = fmemopen(line.text, sizeof(line.text) - 1, "w");
    if (out != NULL) {
        cli_write_line(out, value, n, columns);
        fclose(out);
    }
    return line;
}

struct cli_line cli_line_of(const char *text)
{
    return cli_line(text, strlen(text), SIZE_MAX);
}

struct cli_size cli_size(uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    struct cli_size result;
    double size = (double)bytes;
    size_t unit = 0;

    for (; size >= 1024 && unit + 1 < sizeof(units) / sizeof(*units); unit++) {
        size /= 1024;
    }
    snprintf(result.text, sizeof(result.text), "%.*f %s", unit > 0, size, units[unit]);
    return result;
}

int cli_print_revision(uint64_t revision, bool json)
{
    printf(json ? "{\"revision\":%" PRIu64 "}\n" : "revision %" PRIu64 "\n", revision);
    return cli_print_finish();
}

int cli_print_json_new(json_t *json)
{
    char *text = row_json_take(json);
    if (text == NULL) {
        return cli_no_memory();
    }
    const int code = cli_print_text(text);
    free(text);
    return code;
}

int cli_print_text(const char *text)
{
    size_t length = strlen(text);

    fputs(text, stdout);
    if (length == 0 || text[length - 1] != '\n') {
        putchar('\n');
    }
    return cli_print_finish();
}

/* Returns the text of a table cell: a string without its quotes, and any other value as JSON. A
 * string with a newline or a tab is JSON too, so that it stays in its cell. The caller must free()
 * the text. Returns NULL if out of memory. */
static char *cell_text(const json_t *value)
{
    if (value == NULL || json_is_null(value)) {
        return strdup("-");
    }
    if (json_is_string(value) && strpbrk(json_string_value(value), "\n\t") == NULL) {
        return strdup(json_string_length(value) > 0 ? json_string_value(value) : "-");
    }
    return json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(6));
}

/* Prints a line for each member of the object, with its dotted path padded to `width`. If `width`
 * is 0, only measures the longest path. Recurses into nested objects, whose depth Jansson's parser
 * limits. Returns false if out of memory. */
static bool walk_properties(json_t *object, const char *path, int width, int *ret_longest)
{
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        char inner[PATH_BYTES_MAX];
        snprintf(inner, sizeof(inner), "%s%s%s", path, *path != '\0' ? "." : "", name);
        if (json_is_object(value)) {
            if (!walk_properties(value, inner, width, ret_longest)) {
                return false;
            }
            continue;
        }
        if ((int)strlen(inner) > *ret_longest) {
            *ret_longest = (int)strlen(inner);
        }
        if (width == 0) {
            continue;
        }
        char *text = cell_text(value);
        if (text == NULL) {
            return false;
        }
        printf("%-*s  %s\n", width, inner, text);
        free(text);
    }
    return true;
}

int cli_print_properties(json_t *root)
{
    int longest = 0;
    if (!json_is_object(root)) {
        return report_not_understood();
    }
    walk_properties(root, "", 0, &longest);
    if (!walk_properties(root, "", longest, &longest)) {
        return cli_no_memory();
    }
    return cli_print_finish();
}

struct columns {
    size_t n;
    const char *names[COLUMNS_MAX]; /* Borrowed from the rows */
    int widths[COLUMNS_MAX];
};

/* Collects the member names of all rows as columns, in order of appearance. Only the first
 * COLUMNS_MAX names are used. */
static void collect_columns(const json_t *rows, struct columns *columns)
{
    size_t index;
    json_t *row, *value;
    const char *name;

    json_array_foreach(rows, index, row)
    {
        json_object_foreach(row, name, value)
        {
            size_t i = 0;
            while (i < columns->n && strcmp(columns->names[i], name) != 0) {
                i++;
            }
            if (i < columns->n || columns->n == COLUMNS_MAX) {
                continue;
            }
            columns->names[columns->n] = name;
            columns->widths[columns->n++] = (int)strlen(name);
        }
    }
}

/* Widens the columns to fit all cells, and also prints the cells if `print` is set. Returns false
 * if out of memory. */
static bool walk_rows(const json_t *rows, struct columns *columns, bool print)
{
    size_t index;
    json_t *row;

    json_array_foreach(rows, index, row)
    {
        for (size_t i = 0; i < columns->n; i++) {
            char *text = cell_text(json_object_get(row, columns->names[i]));
            if (text == NULL) {
                return false;
            }
            if ((int)strlen(text) > columns->widths[i]) {
                columns->widths[i] = (int)strlen(text);
            }
            if (print && i + 1 < columns->n) {
                printf("%-*s  ", columns->widths[i], text);
            } else if (print) {
                printf("%s\n", text);
            }
            free(text);
        }
    }
    return true;
}

int cli_print_table(const json_t *rows)
{
    struct columns columns = {.n = 0};

    if (!json_is_array(rows)) {
        return report_not_understood();
    }
    collect_columns(rows, &columns);
    if (!walk_rows(rows, &columns, false)) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < columns.n; i++) {
        printf("%-*s%s", i + 1 < columns.n ? columns.widths[i] : 0, columns.names[i],
               i + 1 < columns.n ? "  " : "\n");
    }
    if (!walk_rows(rows, &columns, true)) {
        return cli_no_memory();
    }
    return cli_print_finish();
}

int cli_print_response(const struct cli *cli, char *response, const char *table)
{
    json_t *root = json_loads(response, 0, NULL);
    int code;

    if (cli->json) {
        code = cli_print_text(response);
    } else if (table != NULL) {
        code = cli_print_table(json_object_get(root, table));
    } else {
        code = cli_print_properties(root);
    }
    json_decref(root);
    free(response);
    return code;
}
