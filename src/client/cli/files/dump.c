/* Checks a dump in a first pass, and reads its keys in later ones. See dump.h.
 *
 * Members after the list of keys may decide whether the text is a dump at all. But the list's place
 * tells which kind it can be: Consul's list is the root, TierKV's is "keys", and etcd's is "kvs".
 * So the first pass checks the entries as that kind, and only notes what it finds.
 *
 * A file that is too large for settings can only be a dump. Its first pass ends as soon as it cannot
 * be one, so that a wrong file or an endless pipe is not read to its end.
 */
#include "client/cli/files/dump.h"

#include "base/key.h"
#include "base/number.h"
#include "base/progress.h"
#include "base/utf8.h"
#include "client/cli/files/pace.h"
#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include <assert.h>
#include <stdlib.h>

#define BLOCK_BYTES (64u << 10)
/* The sketch has only a placeholder for a longer value. */
#define SKETCH_VALUE_BYTES_MAX (64u << 10)

#define AHEAD_BYTES (128u << 10)
/* A parser may report the end of a text this many bytes early, as inside an escape. */
#define CUT_BYTES  16
#define NAME_BYTES 128

/* The most text that a large dump has before its list, and after it. */
#define FRAME_BYTES_MAX (1u << 20)
/* An entry holds the largest value in base64. It may be longer by its escapes, such as \u0001. */
#define PLAIN_BYTES_MAX (24u << 20)
#define ESCAPE_BYTES    6
#define ENTRY_BYTES_MAX (97u << 20)

/* This file's own functions may return these in place of an exit code. They are not printed. */
#define NOT_JSON  (-2)
#define TOO_LARGE (-3)

/* ---- Feeding a splitter from a spool ---- */

/* An item of an array or object (splitter.h). */
struct item {
    bool exists;            /* False at the end of the array or object */
    char first;             /* The first byte of its value */
    struct body_range name; /* Valid until the next read */
};

static const char *unread(const struct spool_reader *reader)
{
    return reader->buffer.n > 0 ? reader->buffer.bytes + reader->at : "";
}

static void taken_consume(struct spool_reader *reader, struct splitter *splitter)
{
    if (splitter->taken > 0) {
        spool_take(reader, splitter->taken);
        splitter_shift(splitter);
    }
}

static int more_read(struct spool_reader *reader)
{
    const size_t n = spool_available(reader);
    if (n == reader->end - reader->offset) {
        return NOT_JSON;
    }
    return spool_fill(reader, n + 1, AHEAD_BYTES);
}

static int item_read(struct spool_reader *reader, struct splitter *splitter, struct item *ret_item)
{
    int code = CLI_OK;
    while (code == CLI_OK) {
        struct body_range name = {0};
        const enum splitter_step step =
            splitter_step(splitter, unread(reader), spool_available(reader), &name);
        taken_consume(reader, splitter);
        if (step == SPLITTER_BROKEN) {
            return NOT_JSON;
        }
        if (step != SPLITTER_MORE) {
            const bool exists = step == SPLITTER_ITEM;
            *ret_item = (struct item){exists, exists ? *unread(reader) : '\0', name};
            return CLI_OK;
        }
        code = more_read(reader);
    }
    return code;
}

/* Whether no further bytes can make a value of these. Without this check, one lost bracket would
 * bring the rest of the text into memory. */
static bool is_hopeless(const char *bytes, size_t n)
{
    char *buffer = malloc(n);
    enum body_fault fault;
    size_t at = 0;
    const bool is_broken =
        buffer != NULL &&
        !body_value_check((struct body_range){bytes, bytes + n}, buffer, &at, &fault);
    free(buffer);
    return is_broken && at + CUT_BYTES < n && bytes[at] != '"';
}

static bool outgrows_any_entry(const char *bytes, size_t n)
{
    size_t allowed = PLAIN_BYTES_MAX;
    for (size_t i = 0; i < n && allowed < n; i++) {
        allowed += bytes[i] == '\\' ? ESCAPE_BYTES - 1 : 0;
    }
    return n > allowed;
}

/* Takes the value of an item. It is valid until the next read. */
static int value_read(struct spool_reader *reader, struct splitter *splitter,
                      struct body_range *ret_value)
{
    size_t checked = AHEAD_BYTES;
    while (!splitter_take(splitter, unread(reader), spool_available(reader), ret_value)) {
        if (spool_available(reader) > 4 * checked) {
            assert(reader->buffer.n > 0);
            checked = spool_available(reader);
            if (outgrows_any_entry(unread(reader), checked)) {
                return TOO_LARGE;
            }
            if (is_hopeless(unread(reader), checked)) {
                return NOT_JSON;
            }
        }
        const int code = more_read(reader);
        if (code != CLI_OK) {
            return code;
        }
    }
    taken_consume(reader, splitter);
    return CLI_OK;
}

/* ---- The first pass ---- */

struct scan {
    struct dump *dump;
    struct spool_reader reader;
    struct splitter splitter;
    struct dump_entry entry;
    struct pace pace;
    bool is_large; /* The file is too large for settings */
};

/* Lets the reader of a large file go `n` bytes further, and no more. */
static int window_move(struct scan *scan, size_t n)
{
    struct spool_reader *reader = &scan->reader;
    struct spool *file = scan->dump->text;
    if (!scan->is_large) {
        return CLI_OK;
    }
    const uint64_t end = reader->offset + number_max(n, spool_available(reader));
    const int code = spool_extend(file, end);
    reader->end = number_min(end, file->n);
    return code;
}

static void keys_forget(struct dump_keys *keys)
{
    free(keys->least.bytes);
    free(keys->greatest.bytes);
    *keys = (struct dump_keys){0};
}

static int key_copy(struct text *copy, const struct tierkv_row *row)
{
    copy->n = 0;
    text_add(copy, row->key, row->key_len);
    if (copy->failed) {
        return cli_no_memory();
    }
    return CLI_OK;
}

static int key_note(struct dump_keys *keys, const struct tierkv_row *row)
{
    struct text *least = &keys->least, *greatest = &keys->greatest;
    keys->key_len_max = number_max(keys->key_len_max, row->key_len);
    keys->value_len_max = number_max(keys->value_len_max, row->value_len);
    keys->has_special |=
        transient_kind(row) != NULL || utf8_mark_bytes(row->value, row->value_len) > 0;
    if (least->n == 0 && key_copy(least, row) != CLI_OK) {
        return CLI_FAILED;
    }
    if (greatest->n == 0 ||
        key_compare(greatest->bytes, greatest->n, row->key, row->key_len) <= 0) {
        return key_copy(greatest, row);
    }
    keys->is_unsorted = true;
    if (key_compare(row->key, row->key_len, least->bytes, least->n) < 0) {
        return key_copy(least, row);
    }
    return CLI_OK;
}

static void unfit_note(struct dump *dump, const struct dump_entry *entry, uint64_t offset)
{
    const struct tierkv_row *row = &entry->row;
    if (*dump->unfit != '\0') {
        return;
    }
    dump->unfit_offset = offset;
    if (row->key_len == 0) {
        snprintf(dump->unfit, sizeof(dump->unfit), "entry %zu %s", dump->n, entry->fault);
    } else {
        snprintf(dump->unfit, sizeof(dump->unfit), "the key \"%.*s\" %s",
                 (int)number_min(row->key_len, 200), row->key, entry->fault);
    }
}

static int entry_scan(struct scan *scan, json_t *sketch)
{
    struct dump *dump = scan->dump;
    const struct tierkv_row *row = &scan->entry.row;
    struct body_range text;
    const int code = value_read(&scan->reader, &scan->splitter, &text);
    if (code != CLI_OK) {
        return code;
    }
    if (dump->n == 0 && json_array_append_new(sketch, dump_entry_sketch(text)) != 0) {
        return cli_no_memory();
    }
    const enum dump_entry_result result = dump_entry_read(&scan->entry, dump->kind, text);
    if (result == DUMP_ENTRY_NOT_JSON) {
        return NOT_JSON;
    }
    dump->n++;
    if (result == DUMP_ENTRY_UNFIT) {
        unfit_note(dump, &scan->entry, scan->reader.offset - body_range_bytes(text));
        return CLI_OK;
    }
    dump->has_values |= scan->entry.has_value;
    pace_show(&scan->pace, dump->n, scan->reader.offset, dump->text->n);
    return key_note(&dump->keys, row);
}

/* Reads an array as the list of keys, in place of any earlier one. */
static int list_scan(struct scan *scan, enum dump_kind kind, json_t *sketch)
{
    struct dump *dump = scan->dump;
    struct item item;
    splitter_enter(&scan->splitter, unread(&scan->reader));
    taken_consume(&scan->reader, &scan->splitter);
    dump->kind = kind;
    dump->offset = scan->reader.offset;
    dump->n = 0;
    keys_forget(&dump->keys);
    dump->has_values = false;
    *dump->unfit = '\0';
    for (;;) {
        int code = window_move(scan, ENTRY_BYTES_MAX);
        if (code != CLI_OK) {
            return code;
        }
        code = item_read(&scan->reader, &scan->splitter, &item);
        if (code != CLI_OK) {
            return code;
        }
        if (!item.exists) {
            return window_move(scan, FRAME_BYTES_MAX);
        }
        code = entry_scan(scan, sketch);
        if (code != CLI_OK) {
            return code;
        }
        if (scan->is_large && *dump->unfit != '\0') {
            return TOO_LARGE;
        }
    }
}

/* Decodes a member's name. All names that mean nothing in a dump become "". */
static void name_decode(struct body_range text, char name[NAME_BYTES])
{
    size_t n = 0;
    if (body_range_bytes(text) < NAME_BYTES) {
        n = body_string_decode(text, name);
    }
    name[n] = '\0';
    if (strlen(name) != n || !dump_kind_reads(name)) {
        name[0] = '\0';
    }
}

/* Reads a value other than the list of keys into the sketch. */
static int value_scan(struct scan *scan, const char *name)
{
    struct body_range text;
    const int code = value_read(&scan->reader, &scan->splitter, &text);
    if (code != CLI_OK) {
        return code;
    }
    if (!dump_entry_is_json(text)) {
        return NOT_JSON;
    }
    json_t *value = json_null();
    if (*name != '\0' && body_range_bytes(text) <= SKETCH_VALUE_BYTES_MAX) {
        value = dump_entry_load(text);
    } else if (*text.at == '[') {
        value = json_pack("[n]");
    }
    return json_object_set_new(scan->dump->sketch, name, value) == 0 ? CLI_OK : NOT_JSON;
}

static int member_scan(struct scan *scan, const struct item *member)
{
    struct dump *dump = scan->dump;
    char name[NAME_BYTES];
    if (!dump_entry_is_json(member->name)) {
        return NOT_JSON;
    }
    name_decode(member->name, name);
    const bool is_of_tierkv = strcmp(name, "keys") == 0;
    const bool is_of_etcd = strcmp(name, "kvs") == 0 && dump->kind != DUMP_TIERKV;
    if (member->first != '[' || (!is_of_tierkv && !is_of_etcd)) {
        return value_scan(scan, name);
    }
    json_t *sketch = json_array();
    if (json_object_set_new(dump->sketch, name, sketch) != 0) {
        return cli_no_memory();
    }
    return list_scan(scan, is_of_tierkv ? DUMP_TIERKV : DUMP_ETCD, sketch);
}

static int object_scan(struct scan *scan)
{
    struct item item;
    int code;
    splitter_enter(&scan->splitter, unread(&scan->reader));
    while ((code = item_read(&scan->reader, &scan->splitter, &item)) == CLI_OK && item.exists) {
        code = member_scan(scan, &item);
        if (code != CLI_OK) {
            break;
        }
    }
    return code;
}

static int root_scan(struct scan *scan)
{
    struct dump *dump = scan->dump;
    struct item item;
    int code = item_read(&scan->reader, &scan->splitter, &item);
    if (code != CLI_OK || (item.first != '{' && item.first != '[')) {
        return code;
    }
    dump->sketch = item.first == '{' ? json_object() : json_array();
    if (dump->sketch == NULL) {
        return cli_no_memory();
    }
    if (item.first == '{') {
        code = object_scan(scan);
    } else {
        code = list_scan(scan, DUMP_CONSUL, dump->sketch);
    }
    if (code != CLI_OK) {
        return code;
    }
    /* Only white space may follow. Then the search for a further item fails at the very end. */
    code = item_read(&scan->reader, &scan->splitter, &item);
    if (code == NOT_JSON && scan->reader.offset == dump->text->n) {
        return CLI_OK;
    }
    return code == CLI_OK ? NOT_JSON : code;
}

/* Moves the reader past a leading byte-order mark. */
static int mark_skip(struct spool_reader *reader)
{
    char head[sizeof("\ufeff") - 1];
    const size_t n = number_min(sizeof(head), reader->end);
    const int code = spool_read(reader->spool, 0, head, n);
    if (code == CLI_OK) {
        reader->offset = utf8_mark_bytes(head, n);
    }
    return code;
}

int dump_scan(struct dump *dump, const char *path, struct spool *file)
{
    struct scan scan = {.dump = dump,
                        .reader = {.spool = file, .end = file->n},
                        .pace = pace_begin("check", 0),
                        .is_large = file->n > input_file_bytes_max(INPUT_FILE_SETTINGS)};
    *dump = (struct dump){.path = path, .text = file};
    int code = mark_skip(&scan.reader);
    if (code == CLI_OK) {
        code = window_move(&scan, FRAME_BYTES_MAX);
    }
    if (code == CLI_OK) {
        code = root_scan(&scan);
    }
    progress_clear();
    const bool has_left_window =
        scan.reader.end < file->n &&
        scan.reader.offset + spool_available(&scan.reader) == scan.reader.end;
    dump->is_abandoned = code == TOO_LARGE || (code == NOT_JSON && has_left_window);
    dump->is_broken = code == NOT_JSON && !dump->is_abandoned;
    dump->broken_offset = scan.reader.offset;
    dump_entry_close(&scan.entry);
    free(scan.reader.buffer.bytes);
    return dump->is_broken || dump->is_abandoned ? CLI_OK : code;
}

/* Reports a fault with the line of the byte at `at`. */
static int fault_report(const struct dump *dump, uint64_t at, const char *fault)
{
    char block[BLOCK_BYTES];
    size_t line = 1;
    for (uint64_t offset = 0; offset < at; offset += BLOCK_BYTES) {
        const size_t n = number_min(BLOCK_BYTES, at - offset);
        const int code = spool_read(dump->text, offset, block, n);
        if (code != CLI_OK) {
            return code;
        }
        for (size_t i = 0; i < n; i++) {
            line += block[i] == '\n';
        }
    }
    return cli_file_fail(dump->path, "line %zu: %s", line, fault);
}

int dump_break_report(const struct dump *dump)
{
    return fault_report(dump, dump->broken_offset,
                        "the dump is cut off, has a syntax error, or is not UTF-8 here");
}

int dump_size_report(const struct dump *dump)
{
    (void)fault_report(dump, dump->broken_offset,
                       "the dump has more here than a key with a value of 16 MiB, the limit for a "
                       "value. Split that value into several keys");
    return CLI_REFUSED;
}

int dump_unfit_report(const struct dump *dump)
{
    return fault_report(dump, dump->unfit_offset, dump->unfit);
}

void dump_close(struct dump *dump)
{
    json_decref(dump->sketch);
    keys_forget(&dump->keys);
    spool_close(&dump->rewritten);
    *dump = (struct dump){0};
}

/* ---- Later passes ---- */

void dump_cursor_open(struct dump_cursor *cursor, const struct dump *dump)
{
    *cursor = (struct dump_cursor){
        .dump = dump,
        .reader = {.spool = dump->text, .offset = dump->offset, .end = dump->text->n},
        .splitter = {.depth = 1}};
}

void dump_cursor_narrow(struct dump_cursor *cursor, size_t first, uint64_t offset, uint64_t end)
{
    cursor->n_read = first;
    cursor->reader.offset = offset;
    cursor->reader.end = end;
    cursor->splitter.needs_comma = first > 0;
}

/* Copies the key out of the entry, and renames it if dump->into is set. */
static int key_move(struct dump_cursor *cursor, struct tierkv_row *row)
{
    const struct dump *dump = cursor->dump;
    const size_t cut = dump->cuts_slash ? row->key[0] == '/' : number_min(dump->cut, row->key_len);
    cursor->key.n = 0;
    text_add_string(&cursor->key, dump->into != NULL ? dump->into : "");
    text_add(&cursor->key, row->key + cut, row->key_len - cut + 1);
    if (cursor->key.failed) {
        return cli_no_memory();
    }
    row->key = cursor->key.bytes;
    row->key_len = cursor->key.n - 1;
    return CLI_OK;
}

static int entry_next(struct dump_cursor *cursor)
{
    struct body_range text;
    struct item item;
    dump_entry_close(&cursor->entry);
    cursor->n_read++;
    cursor->previous_offset = cursor->reader.offset;
    int code = item_read(&cursor->reader, &cursor->splitter, &item);
    if (code != CLI_OK) {
        return code;
    }
    if (!item.exists) {
        return NOT_JSON;
    }
    code = value_read(&cursor->reader, &cursor->splitter, &text);
    if (code != CLI_OK) {
        return code;
    }
    cursor->entry_bytes = body_range_bytes(text);
    if (dump_entry_read(&cursor->entry, cursor->dump->kind, text) != DUMP_ENTRY_GOOD) {
        return NOT_JSON;
    }
    spool_release(&cursor->reader);
    if (cursor->dump->into == NULL && !cursor->drops_values) {
        return CLI_OK;
    }
    code = key_move(cursor, &cursor->entry.row);
    if (cursor->drops_values) {
        dump_entry_shrink(&cursor->entry);
    }
    return code;
}

int dump_cursor_next(struct dump_cursor *cursor, const struct tierkv_row **ret_row)
{
    *ret_row = NULL;
    if (cursor->n_read == cursor->dump->n) {
        return CLI_OK;
    }
    const int code = entry_next(cursor);
    if (code == NOT_JSON || code == TOO_LARGE) {
        return cli_file_fail(cursor->dump->path, "has changed while it was read");
    }
    if (code == CLI_OK) {
        *ret_row = &cursor->entry.row;
    }
    return code;
}

void dump_cursor_close(struct dump_cursor *cursor)
{
    dump_entry_close(&cursor->entry);
    free(cursor->reader.buffer.bytes);
    free(cursor->key.bytes);
}

int dump_move(struct dump *dump, const char *into, size_t cut, bool cuts_slash)
{
    struct dump_cursor cursor;
    const struct tierkv_row *row = NULL;
    int code;
    dump->into = into;
    dump->cut = cut;
    dump->cuts_slash = cuts_slash;
    keys_forget(&dump->keys);
    dump_cursor_open(&cursor, dump);
    while ((code = dump_cursor_next(&cursor, &row)) == CLI_OK && row != NULL) {
        code = key_note(&dump->keys, row);
        if (code != CLI_OK) {
            break;
        }
    }
    dump_cursor_close(&cursor);
    return code;
}
