/* Checks a dump in a first pass, and reads its keys in later ones. See dump.h.
 *
 * Members after the list of keys may decide whether the text is a dump at all. But the list's place
 * tells which kind it can be: Consul's list is the root, TierKV's is "keys", and etcd's is "kvs".
 * So the first pass checks the entries as that kind, and only notes what it finds.
 */
#include "client/cli/files/dump.h"

#include "base/key.h"
#include "base/number.h"
#include "base/utf8.h"
#include "client/cli/files/json_split.h"
#include "client/cli/files/pace.h"
#include "client/cli/rows.h"

#include <stdlib.h>

#define BLOCK_BYTES (64u << 10)
/* The sketch has only a placeholder for a longer value. */
#define SKETCH_VALUE_BYTES_MAX (64u << 10)

/* ---- The first pass ---- */

struct scan {
    struct dump *dump;
    struct spool_reader reader;
    struct dump_entry entry;
    struct pace pace;
};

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
    keys->key_len_max = number_most(keys->key_len_max, row->key_len);
    keys->value_len_max = number_most(keys->value_len_max, row->value_len);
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
                 (int)number_least(row->key_len, 200), row->key, entry->fault);
    }
}

static int entry_scan(struct scan *scan, json_t *sketch)
{
    struct dump *dump = scan->dump;
    const struct tierkv_row *row = &scan->entry.row;
    struct body_range text;
    const int code = json_split_value(&scan->reader, &text);
    if (code != CLI_OK) {
        return code;
    }
    if (dump->n == 0 && json_array_append_new(sketch, dump_entry_sketch(text)) != 0) {
        return cli_no_memory();
    }
    const enum dump_entry_result result = dump_entry_read(&scan->entry, dump->kind, text);
    if (result == DUMP_ENTRY_NOT_JSON) {
        return JSON_SPLIT_BROKEN;
    }
    dump->n++;
    if (result == DUMP_ENTRY_UNFIT) {
        unfit_note(dump, &scan->entry, scan->reader.offset - body_range_bytes(text));
        return CLI_OK;
    }
    dump->has_values |= scan->entry.has_value;
    pace_show(&scan->pace, dump->n, scan->reader.offset, scan->reader.end);
    return key_note(&dump->keys, row);
}

/* Reads an array as the list of keys, in place of any earlier one. */
static int list_scan(struct scan *scan, enum dump_kind kind, json_t *sketch)
{
    struct dump *dump = scan->dump;
    int code = json_split_expect(&scan->reader, '[');
    dump->kind = kind;
    dump->offset = scan->reader.offset;
    dump->n = 0;
    keys_forget(&dump->keys);
    dump->has_values = false;
    *dump->unfit = '\0';
    while (code == CLI_OK) {
        bool has_item;
        code = json_split_item(&scan->reader, ']', dump->n == 0, &has_item);
        if (code != CLI_OK || !has_item) {
            break;
        }
        code = entry_scan(scan, sketch);
    }
    return code;
}

/* Reads a member's name and its colon. All names that mean nothing in a dump become "". */
static int name_scan(struct scan *scan, char name[128])
{
    struct body_range text;
    const int code = json_split_value(&scan->reader, &text);
    if (code != CLI_OK) {
        return code;
    }
    if (*text.at != '"' || !dump_entry_is_json(text)) {
        return JSON_SPLIT_BROKEN;
    }
    size_t n = 0;
    if (body_range_bytes(text) < 128) {
        n = body_string_decode(text, name);
    }
    name[n] = '\0';
    if (strlen(name) != n || !dump_kind_reads(name)) {
        name[0] = '\0';
    }
    return json_split_expect(&scan->reader, ':');
}

/* Reads a value other than the list of keys into the sketch. */
static int value_scan(struct scan *scan, const char *name)
{
    struct body_range text;
    const int code = json_split_value(&scan->reader, &text);
    if (code != CLI_OK) {
        return code;
    }
    if (!dump_entry_is_json(text)) {
        return JSON_SPLIT_BROKEN;
    }
    json_t *value = json_null();
    if (*name != '\0' && body_range_bytes(text) <= SKETCH_VALUE_BYTES_MAX) {
        value = dump_entry_load(text);
    } else if (*text.at == '[') {
        value = json_pack("[n]");
    }
    return json_object_set_new(scan->dump->sketch, name, value) == 0 ? CLI_OK : JSON_SPLIT_BROKEN;
}

static int member_scan(struct scan *scan)
{
    struct dump *dump = scan->dump;
    char name[128];
    int first;
    int code = name_scan(scan, name);
    if (code != CLI_OK) {
        return code;
    }
    code = json_split_peek(&scan->reader, &first);
    if (code != CLI_OK) {
        return code;
    }
    const bool is_of_tierkv = strcmp(name, "keys") == 0;
    const bool is_of_etcd = strcmp(name, "kvs") == 0 && dump->kind != DUMP_TIERKV;
    if (first != '[' || (!is_of_tierkv && !is_of_etcd)) {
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
    int code = json_split_expect(&scan->reader, '{');
    for (bool is_first = true; code == CLI_OK; is_first = false) {
        bool has_item;
        code = json_split_item(&scan->reader, '}', is_first, &has_item);
        if (code != CLI_OK || !has_item) {
            break;
        }
        code = member_scan(scan);
    }
    return code;
}

static int root_scan(struct scan *scan)
{
    struct dump *dump = scan->dump;
    int byte;
    int code = json_split_peek(&scan->reader, &byte);
    if (code != CLI_OK || (byte != '{' && byte != '[')) {
        return code;
    }
    dump->sketch = byte == '{' ? json_object() : json_array();
    if (dump->sketch == NULL) {
        return cli_no_memory();
    }
    if (byte == '{') {
        code = object_scan(scan);
    } else {
        code = list_scan(scan, DUMP_CONSUL, dump->sketch);
    }
    if (code != CLI_OK) {
        return code;
    }
    code = json_split_peek(&scan->reader, &byte);
    return code == CLI_OK && byte != JSON_SPLIT_END ? JSON_SPLIT_BROKEN : code;
}

/* Moves the reader past a leading byte-order mark. */
static int mark_skip(struct spool_reader *reader)
{
    char head[sizeof("\ufeff") - 1];
    const size_t n = number_least(sizeof(head), reader->end);
    const int code = spool_read(reader->spool, 0, head, n);
    if (code == CLI_OK) {
        reader->offset = utf8_mark_bytes(head, n);
    }
    return code;
}

int dump_scan(struct dump *dump, const char *path, struct spool *file)
{
    struct scan scan = {
        .dump = dump, .reader = {.spool = file, .end = file->n}, .pace = pace_begin("check", 0)};
    *dump = (struct dump){.path = path, .text = file};
    int code = mark_skip(&scan.reader);
    if (code == CLI_OK) {
        code = root_scan(&scan);
    }
    pace_end();
    dump->is_broken = code == JSON_SPLIT_BROKEN;
    dump->broken_offset = scan.reader.offset;
    dump_entry_close(&scan.entry);
    free(scan.reader.buffer.bytes);
    return code == JSON_SPLIT_BROKEN ? CLI_OK : code;
}

/* Reports a fault with the line of the byte at `at`. */
static int fault_report(const struct dump *dump, uint64_t at, const char *fault)
{
    char block[BLOCK_BYTES];
    size_t line = 1;
    for (uint64_t offset = 0; offset < at; offset += BLOCK_BYTES) {
        const size_t n = number_least(BLOCK_BYTES, at - offset);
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
                        "the dump is cut off, or is not JSON in UTF-8 here");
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
        .reader = {.spool = dump->text, .offset = dump->offset, .end = dump->text->n}};
}

/* Copies the key out of the entry, and renames it if dump->into is set. */
static int key_move(struct dump_cursor *cursor, struct tierkv_row *row)
{
    const struct dump *dump = cursor->dump;
    const size_t cut =
        dump->cuts_slash ? row->key[0] == '/' : number_least(dump->cut, row->key_len);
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
    bool has_item;
    dump_entry_close(&cursor->entry);
    int code = json_split_item(&cursor->reader, ']', cursor->n_read++ == 0, &has_item);
    if (code != CLI_OK) {
        return code;
    }
    code = json_split_value(&cursor->reader, &text);
    if (code != CLI_OK) {
        return code;
    }
    cursor->entry_bytes = body_range_bytes(text);
    if (dump_entry_read(&cursor->entry, cursor->dump->kind, text) != DUMP_ENTRY_GOOD) {
        return JSON_SPLIT_BROKEN;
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
    if (code == JSON_SPLIT_BROKEN) {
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
