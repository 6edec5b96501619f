/* Reads the input of import and diff, and compares it with the keys in the cluster. Each key of the
 * input, with its value and flags, is a "row".
 *
 * A "dump" is a JSON list of keys from TierKV, Consul or etcd. An unmistakable dump is recognized
 * by its content, whatever --format says. For any other file, --format or the file's name gives the
 * format.
 */
#include "client/cli/files/input.h"

#include "base/key.h"
#include "base/number.h"
#include "base/syntax/syntax.h"
#include "client/cli/files/dump.h"
#include "client/cli/files/import_flags.h"
#include "client/cli/files/tree.h"
#include "client/cli/formats/formats.h"
#include "client/cli/formats/shape.h"
#include "client/cli/options.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The magic number in the first page of a bbolt file, by which a snapshot of etcd is recognized. */
#define SNAPSHOT_MAGIC    "\xed\xda\x0c\xed"
#define SNAPSHOT_MAGIC_AT 16
#define WARNINGS_MAX      10

void input_free(struct input *input)
{
    for (size_t i = 0; i < input->n; i++) {
        row_close(&input->rows[i]);
    }
    free(input->rows);
    free(input->origins);
    free(input->document);
    settings_free(&input->skipped);
    free(input->prefix);
}

/* ---- Recognizing and parsing an input file ---- */

static int format_fail(const char *path, const struct format_error *error)
{
    if (error->line == 0) {
        return cli_file_fail(path, "%s", error->message);
    }
    return cli_file_fail(path, "line %zu: %s", error->line, error->message);
}

void input_warn(const char *path, size_t line, const char *name, const char *loss,
                size_t *n_warnings)
{
    if (++*n_warnings <= WARNINGS_MAX) {
        fprintf(stderr,
                "tierkv: warning: %s: line %zu: ", strcmp(path, "-") == 0 ? "standard input" : path,
                line);
        cli_write_line(stderr, name, strlen(name), 200);
        fprintf(stderr, " %s\n", loss);
    } else if (*n_warnings == WARNINGS_MAX + 1) {
        fputs("tierkv: further warnings are omitted\n", stderr);
    }
}

static bool stays_whole(const char *path)
{
    const char *ending = strrchr(path, '.');
    return ending != NULL && (strcasecmp(ending, ".toml") == 0 || strcasecmp(ending, ".ini") == 0);
}

/* Reads the file into `input` if it is a dump. If the text looks like JSON and *format is NULL,
 * also sets *format to JSON. Returns an exit code. */
static int dump_try(const struct cli *cli, const char *path, const char *bytes, size_t n,
                    const struct format **format, struct input *input)
{
    struct format_error error;
    char *text = NULL;
    if (!format_decode(bytes, n, &text, &n, &error)) {
        if (*format != NULL) {
            return CLI_OK;
        }
        return format_fail(path, &error);
    }
    const char first = text[strspn(text, " \t\r\n")];
    json_t *root = NULL;
    if (first == '{' || first == '[') {
        if (*format == NULL) {
            *format = format_named("json");
        }
        if (dump_may_be(text, n)) {
            root = row_json_load(text, n);
        }
    }
    free(text);
    bool is_certain;
    const enum dump_kind kind = dump_kind(root, &is_certain);
    const char *fault = NULL;
    if (kind != DUMP_NONE && (is_certain || cli->format == NULL)) {
        if (!is_certain) {
            input->doubt = "the file may be settings or a list of keys. For settings, add --format "
                           "json. A list needs the members revision and prefix of tierkv export";
            fprintf(stderr, "tierkv: %s: read as a list of keys; --format json reads settings\n",
                    path);
        }
        fault = dump_read(kind, root, input);
    } else if (cli->format == NULL && dump_is_error(root)) {
        input->doubt =
            "the file looks like an error from a server. For settings, add --format json";
    }
    json_decref(root);
    if (fault != NULL) {
        return cli_file_fail(path, "%s", fault);
    }
    return CLI_OK;
}

/* Whether the bytes are an HTML page, in any supported text encoding. */
static bool is_web_page(const char *bytes, size_t n)
{
    struct text text = {0};
    struct format_error error;
    const bool result =
        syntax_file_decode(bytes, n, true, &text, &error) && syntax_is_web_page(text.bytes, text.n);
    free(text.bytes);
    return result;
}

/* Parses a file. The keys of a dump go into input->rows, and the keys of any other file into
 * `settings`. */
static int file_parse(const struct cli *cli, const char *path, const char *bytes, size_t n,
                      struct settings *settings, struct input *input)
{
    const struct format *format =
        cli->format != NULL ? format_named(cli->format) : format_of_path(path);
    struct format_error error;
    if (n >= SNAPSHOT_MAGIC_AT + 4 && memcmp(bytes + SNAPSHOT_MAGIC_AT, SNAPSHOT_MAGIC, 4) == 0) {
        return cli_file_fail(path, "is a snapshot of etcd. Restore it with etcdutl snapshot "
                                   "restore, start etcd, and run tierkv import --from-etcd URL");
    }
    if (format == NULL && stays_whole(path)) {
        fprintf(stderr, "tierkv: %s: a TOML or INI file is one value, under its own name\n", path);
        if (settings_add(settings, basename(path), strlen(basename(path)), bytes, n) == NULL) {
            return cli_no_memory();
        }
        return CLI_OK;
    }
    const int code = dump_try(cli, path, bytes, n, &format, input);
    if (code != CLI_OK || input->rows != NULL) {
        return code;
    }
    if (format == NULL) {
        return cli_file_fail(path, "its format is not known. Give --format " FORMAT_NAMES
                                   ", or store it as one value: tierkv put KEY < FILE");
    }
    if (is_web_page(bytes, n)) {
        return cli_file_fail(path, SYNTAX_WEB_PAGE);
    }
    struct settings read;
    if (!format_read(format, bytes, n, &read, &error)) {
        return format_fail(path, &error);
    }
    *settings = read;
    input->has_shapes = true;
    input->is_env = format == format_named("env");
    for (size_t i = 0, n_warnings = 0; i < read.n; i++) {
        /* Print the parser's warning, unless the value has $NAME references. import_flags.c warns
         * about those later, because the key stored in the cluster decides whether they count as
         * references. */
        if (read.list[i].loss != NULL && (read.list[i].shape & SHAPE_REFERENCES) == 0) {
            input_warn(path, read.list[i].line, read.list[i].name, read.list[i].loss, &n_warnings);
        }
    }
    return CLI_OK;
}

static int path_read(const struct cli *cli, const char *path, struct settings *settings,
                     struct input *input)
{
    struct stat status;
    char *bytes = NULL;
    size_t n = 0;
    if (strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISDIR(status.st_mode)) {
        input->is_folder = true;
        if (cli->format != NULL) {
            return cli_usage_error("each file of a directory is one value: leave out --format for ",
                                   path);
        }
        return tree_read(path, settings, &input->skipped);
    }
    int code = cli_file_read(path, SIZE_MAX, &bytes, &n);
    if (code != CLI_OK) {
        return code;
    }
    code = file_parse(cli, path, bytes, n, settings, input);
    if (input->has_shapes) {
        input->document = bytes;
        input->document_len = n;
    } else {
        free(bytes);
    }
    return code;
}

/* ---- Building the rows, and applying --into to their keys ---- */

/* Returns `before` followed by the `n` bytes and a NUL, or NULL if out of memory. The caller frees
 * the result. */
static char *joined(const char *before, const char *bytes, size_t n)
{
    char *text = calloc(1, strlen(before) + n + 1);
    if (text != NULL) {
        memcpy(stpcpy(text, before), bytes, n);
    }
    return text;
}

/* Copies the settings into input->rows and input->origins. Returns false if out of memory. */
static bool settings_take(const struct settings *settings, struct input *input)
{
    input->rows = calloc(settings->n + 1, sizeof(*input->rows));
    input->n = 0;
    input->origins = calloc(settings->n + 1, sizeof(*input->origins));
    bool good = input->rows != NULL && input->origins != NULL;
    while (good && input->n < settings->n) {
        const struct setting *setting = &settings->list[input->n];
        input->origins[input->n] = (struct input_origin){.line = setting->line,
                                                         .position = setting->place - 1,
                                                         .shape = setting->shape,
                                                         .loss = setting->loss};
        struct tierkv_row *row = &input->rows[input->n++];
        *row = (struct tierkv_row){.key = joined("", setting->name, setting->name_len),
                                   .key_len = setting->name_len,
                                   .value = joined("", setting->value, setting->value_len),
                                   .value_len = setting->value_len};
        good = row->key != NULL && row->value != NULL;
    }
    return good;
}

/* Puts the folder `into` before each key. If the keys begin with the folder `old`, `into` replaces
 * it. Fails if only some of the keys begin with `old`. */
static int keys_move(const char *path, struct input *input, const char *old, const char *into)
{
    const char *inside = NULL, *outside = NULL;
    for (size_t i = 0; i < input->n; i++) {
        const char *key = input->rows[i].key;
        *(strncmp(key, old, strlen(old)) == 0 ? &inside : &outside) = key;
    }
    if (inside != NULL && outside != NULL) {
        return cli_file_fail(path,
                             "has keys in \"%s\" and beside it, such as \"%s\". For --into, dump "
                             "only that folder, with its last slash",
                             old, outside);
    }
    for (size_t i = 0; i < input->n; i++) {
        struct tierkv_row *row = &input->rows[i];
        const size_t cut = inside != NULL ? strlen(old) : row->key[0] == '/';
        char *key = joined(into, row->key + cut, row->key_len - cut);
        if (key == NULL) {
            return cli_no_memory();
        }
        free(row->key);
        row->key = key;
        row->key_len += strlen(into) - cut;
    }
    return CLI_OK;
}

static bool has_key_in(const struct input *input, const char *folder)
{
    for (size_t i = 0; i < input->n; i++) {
        if (strncmp(input->rows[i].key, folder, strlen(folder)) == 0) {
            return true;
        }
    }
    return false;
}

/* Moves the keys into the folder of --into. If an export names its own folder, that folder is
 * replaced. The keys of any other dump may already be in `into`, and then keep their names. */
static int into_apply(const char *path, const char *into, bool is_dump, struct input *input)
{
    char *old = cli_folder(input->prefix != NULL ? input->prefix : "");
    if (old != NULL && is_dump && (input->prefix == NULL || !has_key_in(input, old))) {
        free(old);
        old = cli_folder(into);
    }
    free(input->prefix);
    input->prefix = cli_folder(into);
    input->prefix_len = input->prefix != NULL ? strlen(input->prefix) : 0;
    int code;
    if (old != NULL && input->prefix != NULL) {
        code = keys_move(path, input, old, input->prefix);
    } else {
        code = cli_no_memory();
    }
    free(old);
    return code;
}

static int by_key(const void *a, const void *b)
{
    return row_compare(a, b);
}

int input_read(const struct cli *cli, const char *path, struct input *input)
{
    struct settings settings = {0};
    *input = (struct input){.path = path};
    int code = path_read(cli, path, &settings, input);
    const bool is_dump = input->rows != NULL;
    if (code != CLI_OK) {
        goto done;
    }
    if (!is_dump && !settings_take(&settings, input)) {
        code = cli_no_memory();
        goto done;
    }
    if (import_options.into != NULL) {
        code = into_apply(path, import_options.into, is_dump, input);
    }
    /* A configuration file's rows are already sorted, and must stay in step with `origins`. */
    if (!input->has_shapes) {
        qsort(input->rows, input->n, sizeof(*input->rows), by_key);
    }
done:
    settings_free(&settings);
    return code;
}

/* ---- Comparing the input with the cluster ---- */

bool input_skips(const struct input *input, const struct tierkv_row *stored)
{
    const size_t begin = input->prefix_len;

    for (size_t end = begin + 1; end <= stored->key_len; end++) {
        if ((end == stored->key_len || stored->key[end] == '/') &&
            settings_find(&input->skipped, stored->key + begin, end - begin) != NULL) {
            return true;
        }
    }
    return false;
}

uint64_t input_flags(const struct input *input, const struct tierkv_row *own,
                     const struct tierkv_row *stored)
{
    const bool keeps = stored != NULL && !input->has_flags &&
                       (!input->has_shapes || shape_flags_are_foreign(stored->flags));
    return keeps ? stored->flags : own->flags;
}

static bool is_stored(const struct cli *cli, const struct input *part, const struct tierkv_row *own,
                      const struct tierkv_row *stored)
{
    return stored != NULL && row_equal(own, stored, false) &&
           input_flags(part, own, stored) == stored->flags &&
           !(cli->compares_ttls && transient_loses_ttl(cli, own, stored));
}

/* Compares one key of the input with `stored`, which may be NULL, and calls `differs` if they
 * differ. If a validation rule of the cluster forbids the byte-order mark of the input's value, the
 * value without that mark also counts as equal. */
static int own_compare(struct cli *cli, const struct input *part, const struct tierkv_row *own,
                       const struct tierkv_row *stored, input_differs *differs, void *context)
{
    if (is_stored(cli, part, own, stored)) {
        return CLI_OK;
    }
    struct tierkv_row wanted = *own;
    if (!part->has_shapes) {
        wanted = rulebook_unmarked(cli, own);
    }
    if (is_stored(cli, part, &wanted, stored)) {
        return CLI_OK;
    }
    return differs(context, &wanted, stored);
}

/* Compares the rows of `part` with the stored keys below its prefix. If `is_whole`, a stored key
 * that `part` lacks is a difference too. */
static int part_compare(struct cli *cli, const struct input *part, bool is_whole,
                        input_differs *differs, void *context)
{
    const struct tierkv_row *own = part->rows, *end = own + part->n, *stored = NULL;
    struct rows rows;
    rows_open(&rows, cli, part->prefix, part->prefix_len, 0);
    rows.takes_lost = true;
    int code = rows_next(&rows, &stored);
    while (code == CLI_OK && (own < end || (is_whole && stored != NULL))) {
        const int order = own == end ? 1 : stored == NULL ? -1 : row_compare(own, stored);
        if (order <= 0) {
            code = own_compare(cli, part, own, order == 0 ? stored : NULL, differs, context);
        } else if (is_whole && !input_skips(part, stored)) {
            code = differs(context, NULL, stored);
        }
        own += order <= 0;
        if (code == CLI_OK && order >= 0) {
            code = rows_next(&rows, &stored);
        }
    }
    rows_close(&rows);
    return code;
}

/* Returns a view of the rows from index `first` on that share their top-level folder. The view's
 * prefix is the longest common prefix of their keys. */
static struct input part_from(const struct input *input, size_t first)
{
    struct tierkv_row *rows = &input->rows[first];
    struct input part = {.rows = rows,
                         .n = 1,
                         .prefix = rows->key,
                         .prefix_len = rows->key_len,
                         .has_flags = input->has_flags,
                         .has_shapes = input->has_shapes,
                         .is_env = input->is_env};
    for (; first + part.n < input->n; part.n++) {
        const struct tierkv_row *next = &rows[part.n];
        const size_t n =
            key_shared(part.prefix, next->key, number_least(part.prefix_len, next->key_len));
        if (n < 2 || memchr(part.prefix + 1, '/', n - 1) == NULL) {
            break;
        }
        part.prefix_len = n;
    }
    return part;
}

/* Records in `origins` what the cluster stores for each row of `part`. Raises *highest to the
 * highest "place" seen, which is the position in a file that a key's flags record. */
static int part_survey(struct cli *cli, const struct input *part, struct input_origin *origins,
                       uint32_t *highest)
{
    const struct tierkv_row *stored = NULL;
    struct rows rows;
    rows_open(&rows, cli, part->prefix, part->prefix_len, 0);
    rows.options.keys_only = !part->is_env;
    rows.takes_lost = true;
    int code = rows_next(&rows, &stored);
    for (size_t i = 0; code == CLI_OK && stored != NULL; code = rows_next(&rows, &stored)) {
        const uint32_t place = shape_place_of_flags(stored->flags);
        *highest = place > *highest ? place : *highest;
        while (i < part->n && row_compare(&part->rows[i], stored) < 0) {
            i++;
        }
        if (i < part->n && row_compare(&part->rows[i], stored) == 0) {
            origins[i].stored_flags = stored->flags;
            origins[i].is_stored = true;
            origins[i].has_stored_value = part->is_env && row_equal(&part->rows[i], stored, false);
        } else if (i == part->n && part->origins == NULL) {
            /* Stop after the last row if `part` is only a slice from part_from(). For the whole
             * input, read on, so that *highest covers all stored keys of the prefix. */
            break;
        }
    }
    rows_close(&rows);
    return code;
}

/* Sets the flags of a configuration file's rows, after reading the flags of the stored keys. */
static int flags_give(struct cli *cli, const struct input *input)
{
    uint32_t highest = 0;
    for (size_t first = 0; first < input->n;) {
        const struct input part = input->prefix != NULL ? *input : part_from(input, first);
        const int code = part_survey(cli, &part, &input->origins[first], &highest);
        if (code != CLI_OK) {
            return code;
        }
        first += part.n;
    }
    return notes_give(cli, input, highest);
}

int input_compare(struct cli *cli, const struct input *input, input_differs *differs, void *context)
{
    int code = CLI_OK;
    if (input->has_shapes) {
        code = flags_give(cli, input);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (input->prefix != NULL || input->is_export) {
        return part_compare(cli, input, true, differs, context);
    }
    /* Without a prefix, compare folder by folder, because the store may be far larger than the
     * input. */
    for (size_t first = 0; first < input->n && code == CLI_OK;) {
        const struct input part = part_from(input, first);
        code = part_compare(cli, &part, false, differs, context);
        first += part.n;
    }
    return code;
}

void input_difference_print(struct cli *cli, const struct tierkv_row *before,
                            const struct tierkv_row *after)
{
    if (before != NULL && after != NULL && row_equal(before, after, false) &&
        (shape_is_in_flags(before->flags) || shape_is_in_flags(after->flags) ||
         (!shape_flags_are_foreign(before->flags) && !shape_flags_are_foreign(after->flags) &&
          before->flags != after->flags))) {
        fputs("~ ", stdout);
        cli_print_line(after->key, after->key_len, SIZE_MAX);
        const bool is_alike = shape_of_key(before->flags, after->key, after->key_len) ==
                              shape_of_key(after->flags, after->key, after->key_len);
        const bool stays =
            shape_place_of_flags(before->flags) == shape_place_of_flags(after->flags);
        puts(!is_alike ? "\tonly its type or nesting"
             : stays   ? "\tonly its flags"
                       : "\tonly its order");
    } else {
        row_difference_print(cli, before, after);
    }
}
