/* Walks the rows of an input, whether they are in memory, in a folder or in a dump. See input.h. */
#include "client/cli/files/input.h"

#include "base/key.h"
#include "client/cli/files/tree.h"

#include <stdlib.h>

static void file_row_load(struct input_cursor *cursor)
{
    const struct input *input = cursor->input;
    const struct tierkv_row *listed = &input->rows[cursor->index];
    struct tierkv_row *row = &cursor->of_file;
    free(row->value);
    *row = (struct tierkv_row){.key = listed->key, .key_len = listed->key_len};
    cursor->code = tree_file_read(input->path, listed->key + input->prefix_len, listed->value,
                                  &row->value, &row->value_len);
    cursor->row = cursor->code == CLI_OK ? row : NULL;
}

static void row_load(struct input_cursor *cursor)
{
    const struct input *input = cursor->input;
    if (cursor->index == cursor->end) {
        cursor->row = NULL;
    } else if (input->is_dump) {
        cursor->code = dump_cursor_next(&cursor->in_dump, &cursor->row);
    } else if (input->is_folder && !cursor->drops_values) {
        file_row_load(cursor);
    } else {
        cursor->row = &input->rows[cursor->index];
    }
}

/* A `span` of NULL means all rows. */
static void cursor_open(struct input_cursor *cursor, const struct input *input,
                        const struct input_span *span, bool drops_values)
{
    *cursor = (struct input_cursor){.input = input,
                                    .index = span != NULL ? span->first : 0,
                                    .end = span != NULL ? span->end : input->n,
                                    .drops_values = drops_values};
    if (input->is_dump) {
        dump_cursor_open(&cursor->in_dump, &input->dump);
        cursor->in_dump.drops_values = drops_values;
    }
    if (input->is_dump && span != NULL) {
        dump_cursor_narrow(&cursor->in_dump, span->first, span->offset, span->end_offset);
    }
    row_load(cursor);
}

void input_cursor_open(struct input_cursor *cursor, const struct input *input)
{
    cursor_open(cursor, input, NULL, false);
}

void input_cursor_open_keys(struct input_cursor *cursor, const struct input *input)
{
    cursor_open(cursor, input, NULL, true);
}

void input_cursor_open_span(struct input_cursor *cursor, const struct input *input,
                            const struct input_span *span)
{
    cursor_open(cursor, input, span, false);
}

void input_cursor_span_extend(const struct input_cursor *cursor, struct input_span *span)
{
    if (span->first == span->end) {
        span->first = cursor->index;
        span->offset = cursor->in_dump.previous_offset;
    }
    span->end = cursor->index + 1;
    span->end_offset = cursor->in_dump.reader.offset;
}

void input_cursor_next(struct input_cursor *cursor)
{
    if (cursor->row != NULL) {
        cursor->index++;
        row_load(cursor);
    }
}

int input_cursor_close(struct input_cursor *cursor, int code)
{
    dump_cursor_close(&cursor->in_dump);
    free(cursor->of_file.value);
    return code != CLI_OK ? code : cursor->code;
}

/* Keys are mostly sought in ascending order, so the search seldom begins anew. */
static bool dump_has(void *context, const struct tierkv_row *row)
{
    struct input *input = context;
    struct text *sought = &input->sought;
    if (sought->n == 0 || key_compare(row->key, row->key_len, sought->bytes, sought->n) < 0) {
        (void)input_cursor_close(&input->search, CLI_OK);
        input_cursor_open_keys(&input->search, input);
    }
    sought->n = 0;
    text_add(sought, row->key, row->key_len);
    while (input->search.row != NULL && row_compare(input->search.row, row) < 0) {
        input_cursor_next(&input->search);
    }
    return input->search.row != NULL && row_compare(input->search.row, row) == 0;
}

struct rival_scope input_scope(struct input *input)
{
    if (!input->is_dump) {
        return (struct rival_scope){.rows = input->rows, .n = input->n};
    }
    return (struct rival_scope){
        .rows = input->ends, .n = input->n > 0 ? 2 : 0, .has = dump_has, .context = input};
}
