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
#include "base/progress.h"
#include "client/cli/files/dump_sort.h"
#include "client/cli/files/import_flags.h"
#include "client/cli/files/pace.h"
#include "client/cli/files/part_list.h"
#include "client/cli/files/tree.h"
#include "client/cli/input_file.h"
#include "client/cli/options.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/overlays/shape.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"
#include "document/flat/syntax.h"
#include "state/backup/format.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The magic number in the first page of a bbolt file, by which a snapshot of etcd is recognized. */
#define SNAPSHOT_MAGIC    "\xed\xda\x0c\xed"
#define SNAPSHOT_MAGIC_AT 16
#define LOSSES_NAMED_MAX  10
/* A broken dump up to this size goes to the parser of settings, which explains the fault better. */
#define EXPLAINED_BYTES_MAX (1u << 20)
#define LARGE_BLOCK_BYTES   (2 << 20)

void input_free(struct input *input)
{
    for (size_t i = 0; input->rows != NULL && i < input->n; i++) {
        row_close(&input->rows[i]);
    }
    free(input->rows);
    free(input->origins);
    free(input->document);
    settings_free(&input->skipped);
    free(input->prefix);
    (void)input_cursor_close(&input->search, CLI_OK);
    free(input->sought.bytes);
    dump_close(&input->dump);
    spool_close(&input->file);
}

/* ---- Recognizing and parsing an input file ---- */

static int format_fail(const char *path, const struct settings_format_error *error)
{
    char description[SYNTAX_DESCRIPTION_BYTES];
    return cli_file_fail(path, "%s", syntax_error_describe(error, description));
}

/* Takes over what the first pass has found in a dump. Returns an error message, or NULL. */
static const char *dump_take(struct input *input)
{
    const struct dump *dump = &input->dump;
    const json_t *root = dump->sketch;
    input->is_export = dump->kind == DUMP_TIERKV;
    input->has_flags = dump->kind != DUMP_ETCD;
    (void)row_bytes_read(json_object_get(root, "prefix"), "key", &input->prefix,
                         &input->prefix_len);
    input->may_be_page = input->is_export && input->prefix == NULL;
    if (json_object_get(root, "next") != NULL ||
        json_array_size(json_object_get(root, "prefixes")) > 0) {
        input->doubt = "the file lists only a part of the keys. tierkv export prints all";
    }
    if (dump->kind == DUMP_ETCD && json_is_true(json_object_get(root, "more"))) {
        return "has only a part of the keys: run etcdctl get without --limit";
    }
    if (dump->kind == DUMP_ETCD && dump->n > 0 && !dump->has_values) {
        return "has no values: run etcdctl get without --keys-only";
    }
    input->is_dump = true;
    input->n = dump->n;
    return NULL;
}

/* Checks whether input->file is a dump, and sets input->is_dump if so. Returns an exit code. */
static int dump_try(const struct cli *cli, const char *path, const struct overlay_format *format,
                    struct input *input)
{
    struct dump *dump = &input->dump;
    const int code = dump_scan(dump, path, &input->file);
    if (code != CLI_OK) {
        return code;
    }
    bool is_certain;
    const enum dump_kind kind = dump_kind(dump->sketch, &is_certain);
    const bool is_dump = kind != DUMP_NONE && (is_certain || cli->format == NULL);
    if (dump->is_broken) {
        const bool is_json = format == NULL || format == overlay_format_named("json");
        input->is_broken_dump = is_dump && is_json && is_certain && cli->format == NULL;
        if (is_dump && is_json && input->file.n > EXPLAINED_BYTES_MAX) {
            return dump_break_report(dump);
        }
        return CLI_OK;
    }
    if (is_dump && dump->is_abandoned) {
        if (*dump->unfit != '\0') {
            return dump_unfit_report(dump);
        }
        return dump_size_report(dump);
    }
    if (!is_dump) {
        if (cli->format == NULL && dump_kind_is_error(dump->sketch)) {
            input->doubt =
                "the file looks like an error from a server. For settings, add --format json";
        }
        return CLI_OK;
    }
    if (!is_certain) {
        input->doubt = "the file may be settings or a list of keys. For settings, add --format "
                       "json. A list needs the members revision and prefix of tierkv export";
        fprintf(stderr, "tierkv: %s: read as a list of keys; --format json reads settings\n", path);
    }
    if (*dump->unfit != '\0') {
        return dump_unfit_report(dump);
    }
    dump->kind = kind;
    const char *fault = dump_take(input);
    if (fault != NULL) {
        return cli_file_fail(path, "%s", fault);
    }
    return CLI_OK;
}

/* Gives the format of a file whose name does not tell it. Returns an exit code. */
static int format_guess(const char *path, const char *bytes, size_t n,
                        const struct overlay_format **ret_format)
{
    struct settings_format_error error;
    char *text = NULL;
    if (!overlay_format_decode(bytes, n, &text, &n, &error)) {
        return format_fail(path, &error);
    }
    const char *first = text + strspn(text, " \t\r\n");
    /* A word after [ begins a section of an INI file. */
    const bool is_json = *first == '{' || (*first == '[' && strspn(first + 1 + (first[1] == '['),
                                                                   SYNTAX_LETTERS) == 0);
    free(text);
    if (!is_json) {
        return cli_file_fail(path, "its format is not known. Give --format " OVERLAY_FORMAT_NAMES
                                   ", or store it as one value: tierkv put KEY < FILE");
    }
    *ret_format = overlay_format_named("json");
    return CLI_OK;
}

/* Whether the bytes are an HTML page. */
static bool is_web_page(const char *bytes, size_t n)
{
    struct text text = {0};
    struct settings_format_error error;
    const bool result =
        syntax_file_decode(bytes, n, true, &text, &error) && syntax_is_web_page(text.bytes, text.n);
    free(text.bytes);
    return result;
}

/* Returns the command that unpacks the bytes to standard output, or NULL if they are not packed. */
static const char *unpacker_of(const char *bytes, size_t n)
{
    static const struct {
        const char *magic, *command;
    } packers[] = {{"\x1f\x8b\x08", "gzip -dc"},
                   {"\x28\xb5\x2f\xfd", "zstd -dc"},
                   {"\xfd\x37\x7a\x58\x5a", "xz -dc"},
                   {"PK\x03\x04", "unzip -p"}};
    for (size_t i = 0; i < sizeof(packers) / sizeof(*packers); i++) {
        if (text_begins(bytes, n, packers[i].magic)) {
            return packers[i].command;
        }
    }
    return NULL;
}

/* Refuses a file that would mean something else as keys, and names the first few causes. */
static int losses_judge(const char *path, const struct settings *settings)
{
    size_t n_losses = 0;
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        if (setting->loss != NULL && ++n_losses <= LOSSES_NAMED_MAX) {
            fprintf(stderr, "tierkv: line %zu: %s %s\n", setting->line,
                    cli_line(setting->name, setting->name_len, 200).text, setting->loss);
        }
    }
    if (n_losses > 0) {
        return cli_file_fail(path, "cannot be split into keys. Change it, or store it as one "
                                   "value: tierkv put KEY < FILE");
    }
    return CLI_OK;
}

/* Parses a file that is no dump into `settings`. `format` is NULL if it is not known. */
static int file_parse(const char *path, const struct overlay_format *format, const char *bytes,
                      size_t n, struct settings *settings, struct input *input)
{
    struct settings_format_error error;
    if (format == NULL && overlay_format_stays_whole(path)) {
        fprintf(stderr, "tierkv: %s: a TOML or INI file is one value, under its own name\n", path);
        if (settings_add(settings, basename(path), strlen(basename(path)), bytes, n) == NULL) {
            return cli_no_memory();
        }
        return CLI_OK;
    }
    if (format == NULL && format_guess(path, bytes, n, &format) != CLI_OK) {
        return CLI_FAILED;
    }
    if (is_web_page(bytes, n)) {
        return cli_file_fail(path, SYNTAX_WEB_PAGE);
    }
    struct settings read;
    if (!overlay_format_read(format, bytes, n, &read, &error)) {
        return format_fail(path, &error);
    }
    *settings = read;
    input->has_shapes = true;
    return losses_judge(path, settings);
}

/* Reads all of input->file into `bytes`, unless it has too many names. A file of an unknown format
 * can only be JSON. */
static int counted_read(const struct overlay_format *format, struct input *input, char *bytes)
{
    const size_t n = input->file.n;
    struct settings_format_error error;
    const int code = spool_read(&input->file, 0, bytes, n);
    if (code != CLI_OK || (format == NULL && overlay_format_stays_whole(input->path))) {
        return code;
    }
    if (!overlay_format_names_check(format != NULL ? format : overlay_format_named("json"), bytes,
                                    n, &error)) {
        return format_fail(input->path, &error);
    }
    return spool_read(&input->file, 0, bytes, n);
}

/* Reads all of input->file into memory, and parses it. */
static int settings_read(const char *path, const struct overlay_format *format,
                         struct settings *settings, struct input *input)
{
    const size_t n = input->file.n;
    const enum input_file_kind kind =
        format == NULL && overlay_format_stays_whole(path) ? INPUT_FILE_VALUE : INPUT_FILE_SETTINGS;
    if (n > input_file_bytes_max(kind)) {
        return input_file_refuse(path, kind);
    }
    char *bytes = calloc(1, n + 1);
    if (bytes == NULL) {
        return cli_no_memory();
    }
    int code = counted_read(format, input, bytes);
    if (code == CLI_OK) {
        code = file_parse(path, format, bytes, n, settings, input);
    }
    /* Settings may have comments and trailing commas, but a dump must not become settings so. */
    if (code == CLI_OK && input->is_broken_dump) {
        code = dump_break_report(&input->dump);
    }
    if (input->has_shapes) {
        input->document = bytes;
        input->document_len = n;
    } else {
        free(bytes);
    }
    return code;
}

/* Fails if the first bytes of input->file are those of a backup, a snapshot or an archive. */
static int binary_refuse(const char *path, struct input *input)
{
    char bytes[BACKUP_HEAD_BYTES];
    static_assert(sizeof(bytes) >= SNAPSHOT_MAGIC_AT + 4);
    const size_t n = number_min(sizeof(bytes), input->file.n);
    const int code = spool_read(&input->file, 0, bytes, n);
    if (code != CLI_OK) {
        return code;
    }
    if (n >= SNAPSHOT_MAGIC_AT + 4 && memcmp(bytes + SNAPSHOT_MAGIC_AT, SNAPSHOT_MAGIC, 4) == 0) {
        return cli_file_fail(path, "is a snapshot of etcd. Restore it with etcdutl snapshot "
                                   "restore, start etcd, and run tierkv import --from-etcd URL");
    }
    const char *unpacker = unpacker_of(bytes, n);
    if (unpacker != NULL) {
        return cli_file_fail(
            path,
            "is compressed. Pipe it in, as in: %s FILE | tierkv import - OPTIONS. Keep "
            "your options, such as --into, and add --format unless it is JSON",
            unpacker);
    }
    if (n < sizeof(bytes) ||
        backup_head_decode((const unsigned char *)bytes, &(struct backup_head){0}) != NULL) {
        return CLI_OK;
    }
    return cli_file_fail(path,
                         "is a backup. Start a spare node with tierkvd --restore FILE, export "
                         "the prefix there, and import that: see \"Restore one prefix\" in "
                         "docs/operating/backup.md");
}

static int path_read(const struct cli *cli, const char *path, struct settings *settings,
                     struct input *input)
{
    struct stat status;
    if (strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISDIR(status.st_mode)) {
        input->is_folder = true;
        if (cli->format != NULL) {
            return cli_usage_error("each file of a directory is one value: leave out --format for ",
                                   path);
        }
        const struct tree_choice choice = {.takes_hidden = cli_item(cli, "include-hidden") != NULL,
                                           .follows_links = cli_item(cli, "include-links") != NULL,
                                           .skips = cli_copy_options.skip};
        return tree_list(path, choice, settings, &input->skipped);
    }
    int code = spool_open(&input->file, path);
    if (code != CLI_OK) {
        return code;
    }
    code = spool_extend(&input->file, input_file_bytes_max(INPUT_FILE_SETTINGS));
    if (code != CLI_OK) {
        return code;
    }
    code = binary_refuse(path, input);
    if (code != CLI_OK) {
        return code;
    }
    const struct overlay_format *format =
        cli->format != NULL ? overlay_format_named(cli->format) : overlay_format_of_path(path);
    if (format != NULL || !overlay_format_stays_whole(path)) {
        code = dump_try(cli, path, format, input);
        if (code != CLI_OK || input->is_dump) {
            return code;
        }
    }
    return settings_read(path, format, settings, input);
}

/* ---- Building the rows, and applying --into to their keys ---- */

/* Copies the settings into input->rows and input->origins. Puts input->prefix before each key.
 * Returns false if out of memory. */
static bool settings_take(const struct settings *settings, struct input *input)
{
    const char *folder = input->prefix != NULL ? input->prefix : "";
    input->rows = calloc(settings->n + 1, sizeof(*input->rows));
    input->n = 0;
    input->origins = calloc(settings->n + 1, sizeof(*input->origins));
    bool good = input->rows != NULL && input->origins != NULL;
    while (good && input->n < settings->n) {
        const struct setting *setting = &settings->list[input->n];
        input->origins[input->n] = (struct input_origin){
            .line = setting->line, .position = setting->place - 1, .shape = setting->shape};
        struct tierkv_row *row = &input->rows[input->n++];
        *row = (struct tierkv_row){
            .key = cli_joined(folder, strlen(folder), setting->name, setting->name_len),
            .key_len = strlen(folder) + setting->name_len,
            .value = cli_copied(setting->value, setting->value_len),
            .value_len = setting->value_len};
        good = row->key != NULL && row->value != NULL;
    }
    return good;
}

/* Gives whether any key of a dump begins with `folder`. Fails if only some of them do. */
static int folder_find(const struct input *input, const char *folder, bool *ret_is_inside)
{
    struct input_cursor cursor;
    struct text outside = {0};
    int code = CLI_OK;
    *ret_is_inside = false;
    for (input_cursor_open(&cursor, input); cursor.row != NULL; input_cursor_next(&cursor)) {
        if (text_begins(cursor.row->key, cursor.row->key_len, folder)) {
            *ret_is_inside = true;
        } else {
            outside.n = 0;
            text_add(&outside, cursor.row->key, cursor.row->key_len + 1);
        }
    }
    if (outside.failed) {
        code = cli_no_memory();
    } else if (*ret_is_inside && outside.n > 0) {
        code = cli_file_fail(input->path,
                             "has keys in \"%s\" and beside it, such as \"%s\". For --into, dump "
                             "only that folder, with its last slash",
                             folder, outside.bytes);
    }
    free(outside.bytes);
    return input_cursor_close(&cursor, code);
}

/* Moves the keys of a dump into the folder input->prefix. If an export names its own folder, `old`,
 * that folder is replaced. The keys of any other dump may already be in the new folder, and then
 * keep their names. */
static int keys_move(struct input *input, const char *old)
{
    const char *const folders[] = {old, input->prefix};
    for (size_t i = old == NULL; i < 2; i++) {
        bool is_inside;
        const int code = folder_find(input, folders[i], &is_inside);
        if (code != CLI_OK) {
            return code;
        }
        if (is_inside) {
            return dump_move(&input->dump, input->prefix, strlen(folders[i]), false);
        }
    }
    return dump_move(&input->dump, input->prefix, 0, true);
}

static int into_apply(const char *into, struct input *input)
{
    const bool has_own = input->prefix != NULL;
    char *old = cli_folder(has_own ? input->prefix : "");
    free(input->prefix);
    input->prefix = cli_folder(into);
    input->prefix_len = input->prefix != NULL ? strlen(input->prefix) : 0;
    int code = CLI_OK;
    if (old == NULL || input->prefix == NULL) {
        code = cli_no_memory();
    } else if (input->is_dump) {
        code = keys_move(input, has_own ? old : NULL);
    }
    free(old);
    return code;
}

static int dump_order(struct input *input)
{
    const struct dump_keys *keys = &input->dump.keys;
    input->ends[0] = (struct tierkv_row){.key = keys->least.bytes, .key_len = keys->least.n};
    input->ends[1] = (struct tierkv_row){.key = keys->greatest.bytes, .key_len = keys->greatest.n};
    if (!keys->is_unsorted) {
        return CLI_OK;
    }
    return dump_sort(&input->dump);
}

static int by_key(const void *a, const void *b)
{
    return row_compare(a, b);
}

int input_read(const struct cli *cli, const char *path, struct input *input)
{
    struct settings settings = {0};
    *input = (struct input){.path = path};
    /* By default, glibc keeps freed blocks of up to 32 MiB, separately for each thread. */
    (void)mallopt(M_MMAP_THRESHOLD, LARGE_BLOCK_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, 2 * LARGE_BLOCK_BYTES);
    int code = path_read(cli, path, &settings, input);
    if (code != CLI_OK) {
        goto done;
    }
    if (cli_import_options.into != NULL) {
        code = into_apply(cli_import_options.into, input);
        if (code != CLI_OK) {
            goto done;
        }
    }
    if (!input->is_dump && !settings_take(&settings, input)) {
        code = cli_no_memory();
        goto done;
    }
    if (input->is_dump) {
        code = dump_order(input);
    } else if (!input->has_shapes) {
        /* A configuration file's rows are already sorted, and must stay in step with `origins`. */
        qsort(input->rows, input->n, sizeof(*input->rows), by_key);
    }
done:
    settings_free(&settings);
    return code;
}

/* ---- Comparing the input with the cluster ---- */

/* Whether a stored key corresponds to a skipped file, or lies in a skipped folder. Such a key is
 * neither compared nor deleted. */
static bool input_skips(const struct input *input, const struct tierkv_row *stored)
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
                       (!input->has_shapes || format_flags_are_foreign(stored->flags));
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

/* Consecutive rows of the input, and a prefix of the stored keys that they are compared with. */
struct part {
    const char *prefix;
    size_t prefix_len;
    size_t end;    /* The index after the last row */
    bool is_whole; /* A stored key that the part lacks is a difference too */
};

struct comparing {
    struct cli *cli;
    struct input_cursor *cursor;
    input_differs *differs;
    void *context;
    struct pace pace;
    struct part_list list;
};

/* Compares the rows from the cursor to the end of `part` with the stored keys below its prefix. */
static int part_compare(struct comparing *comparing, const struct part *part)
{
    struct input_cursor *cursor = comparing->cursor;
    const struct input *input = cursor->input;
    const struct tierkv_row *stored = NULL;
    part_list_begin(&comparing->list, part->prefix, part->prefix_len);
    int code = part_list_next(&comparing->list, &stored);
    while (code == CLI_OK && cursor->code == CLI_OK &&
           (cursor->index < part->end || (part->is_whole && stored != NULL))) {
        const struct tierkv_row *own = cursor->index < part->end ? cursor->row : NULL;
        const int order = own == NULL ? 1 : stored == NULL ? -1 : row_compare(own, stored);
        if (order <= 0) {
            code = own_compare(comparing->cli, input, own, order == 0 ? stored : NULL,
                               comparing->differs, comparing->context);
            input_cursor_next(cursor);
        } else if (part->is_whole && !input_skips(input, stored)) {
            code = comparing->differs(comparing->context, NULL, stored);
        }
        if (code == CLI_OK && order >= 0) {
            code = part_list_next(&comparing->list, &stored);
        }
        if (input->is_dump) {
            pace_show(&comparing->pace, cursor->index, cursor->index, input->n);
        }
    }
    return code != CLI_OK ? code : cursor->code;
}

/* Moves the cursor past the rows that share their top-level folder, and returns them as a part.
 * Its prefix is the longest common prefix of their keys, and is stored in `prefix`. */
static struct part part_next(struct input_cursor *cursor,
                             char prefix[TIERKV_LONG_KEY_BYTES_MAX + 1])
{
    size_t prefix_len = number_min(cursor->row->key_len, TIERKV_LONG_KEY_BYTES_MAX + 1);
    memcpy(prefix, cursor->row->key, prefix_len);
    for (input_cursor_next(cursor); cursor->row != NULL; input_cursor_next(cursor)) {
        const struct tierkv_row *next = cursor->row;
        const size_t n = key_shared(prefix, next->key, number_min(prefix_len, next->key_len));
        if (n < 2 || memchr(prefix + 1, '/', n - 1) == NULL) {
            break;
        }
        prefix_len = n;
    }
    return (struct part){.prefix = prefix, .prefix_len = prefix_len, .end = cursor->index};
}

static struct part part_whole(const struct input *input)
{
    return (struct part){input->prefix, input->prefix_len, .end = input->n, .is_whole = true};
}

/* Records in `origins` what the cluster stores for each row of `part` from `first` on. Raises *highest to the
 * highest "place" seen, which is the position in a file that a key's flags record. */
static int part_survey(struct part_list *list, size_t first, const struct part *part,
                       uint32_t *highest)
{
    const struct input *input = list->input;
    struct input_origin *origins = input->origins;
    const struct tierkv_row *stored = NULL;
    part_list_begin(list, part->prefix, part->prefix_len);
    int code = part_list_next(list, &stored);
    for (size_t i = first; code == CLI_OK && stored != NULL; code = part_list_next(list, &stored)) {
        const uint32_t place = format_flags_place(stored->flags);
        *highest = place > *highest ? place : *highest;
        while (i < part->end && row_compare(&input->rows[i], stored) < 0) {
            i++;
        }
        if (i < part->end && row_compare(&input->rows[i], stored) == 0) {
            origins[i].stored_flags = stored->flags;
            origins[i].is_stored = true;
        } else if (i == part->end && !part->is_whole) {
            /* Stop after the last row if `part` is only a slice from part_next(). For the whole
             * input, read on, so that *highest covers all stored keys of the prefix. */
            break;
        }
    }
    return code;
}

/* Sets the flags of a configuration file's rows, after reading the flags of the stored keys. */
static int flags_give(struct cli *cli, const struct input *input)
{
    char prefix[TIERKV_LONG_KEY_BYTES_MAX + 1];
    struct input_cursor cursor;
    struct part_list list = {.cli = cli, .input = input, .keys_only = true};
    uint32_t highest = 0;
    int code = CLI_OK;
    input_cursor_open(&cursor, input);
    for (size_t first = 0; first < input->n && code == CLI_OK;) {
        struct part part = part_whole(input);
        if (input->prefix == NULL) {
            part = part_next(&cursor, prefix);
        }
        code = part_survey(&list, first, &part, &highest);
        first = part.end;
    }
    part_list_close(&list);
    code = input_cursor_close(&cursor, code);
    if (code != CLI_OK) {
        return code;
    }
    return import_flags_set(input, highest);
}

/* Compares folder by folder, because the store may be far larger than the input. */
static int folders_compare(struct comparing *comparing)
{
    char prefix[TIERKV_LONG_KEY_BYTES_MAX + 1];
    struct input_cursor ahead;
    int code = CLI_OK;
    input_cursor_open_keys(&ahead, comparing->cursor->input);
    while (ahead.row != NULL && code == CLI_OK) {
        const struct part part = part_next(&ahead, prefix);
        code = part_compare(comparing, &part);
    }
    return input_cursor_close(&ahead, code);
}

int input_cursor_compare(struct cli *cli, struct input_cursor *cursor, input_differs *differs,
                         void *context)
{
    const struct input *input = cursor->input;
    struct comparing comparing = {
        cli, cursor, differs, context, pace_begin("compare", 0), {.cli = cli, .input = input}};
    int code = CLI_OK;
    if (input->has_shapes) {
        code = flags_give(cli, input);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (input->prefix != NULL || input->is_export) {
        const struct part part = part_whole(input);
        code = part_compare(&comparing, &part);
    } else {
        code = folders_compare(&comparing);
    }
    part_list_close(&comparing.list);
    progress_clear();
    return code;
}

int input_compare(struct cli *cli, const struct input *input, input_differs *differs, void *context)
{
    struct input_cursor cursor;
    input_cursor_open(&cursor, input);
    const int code = input_cursor_compare(cli, &cursor, differs, context);
    return input_cursor_close(&cursor, code);
}

void input_difference_print(struct cli *cli, const struct tierkv_row *before,
                            const struct tierkv_row *after)
{
    if (before != NULL && after != NULL && row_equal(before, after, false) &&
        (format_flags_have_shape(before->flags) || format_flags_have_shape(after->flags) ||
         (!format_flags_are_foreign(before->flags) && !format_flags_are_foreign(after->flags) &&
          before->flags != after->flags))) {
        printf("~ %s", cli_line(after->key, after->key_len, SIZE_MAX).text);
        const bool is_alike = format_flags_of_key(before->flags, after->key, after->key_len) ==
                              format_flags_of_key(after->flags, after->key, after->key_len);
        const bool stays = format_flags_place(before->flags) == format_flags_place(after->flags);
        puts(!is_alike ? "\tonly its type or nesting"
             : stays   ? "\tonly its flags"
                       : "\tonly its order");
    } else {
        row_difference_print(cli, before, after);
    }
}
