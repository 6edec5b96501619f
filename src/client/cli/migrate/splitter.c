/* Cuts JSON text into values. See splitter.h. */
#include "client/cli/migrate/splitter.h"

#include "base/simd/byte_block.h"
#include "client/library/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 64 /* The bits of splitter->objects */

void splitter_shift(struct splitter *splitter)
{
    splitter->taken = 0;
}

void splitter_close(struct splitter *splitter)
{
    free(splitter->outer.bytes);
}

/* ---- Finding the end of a value ---- */

static bool is_space(char byte)
{
    return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

/* Returns the index of the quote that ends a string, searching from `at`, which is not inside an
 * escape. If the first `n` bytes have none, returns where the search must go on. */
static size_t quote_find(const char *bytes, size_t at, size_t n)
{
    while (at + BYTE_BLOCK <= n) {
        const unsigned char *block = (const unsigned char *)bytes + at;
        const uint64_t backslashes = byte_block_equal(block, '\\');
        /* Each backslash escapes the next byte, unless two follow each other. */
        if ((backslashes & backslashes << 1) != 0) {
            break;
        }
        const uint64_t ends = byte_block_equal(block, '"') & ~(backslashes << 1);
        if (ends != 0) {
            return at + (size_t)__builtin_ctzll(ends);
        }
        at += BYTE_BLOCK + (backslashes >> (BYTE_BLOCK - 1));
    }
    while (at < n && bytes[at] != '"') {
        at += bytes[at] == '\\' ? 2 : 1;
    }
    return at;
}

/* Searches on in the first `n` bytes of a value, by counting the brackets outside of strings.
 * Returns true if the value has search->at bytes. Otherwise call it again with more bytes. */
static bool end_find(struct splitter_search *search, const char *bytes, size_t n)
{
    size_t at = search->at;
    bool is_found = false;
    while (at < n && !is_found) {
        if (search->is_in_string) {
            at = quote_find(bytes, at, n);
            search->is_in_string = at >= n;
            at += !search->is_in_string;
            is_found = !search->is_in_string && search->depth == 0;
            continue;
        }
        const char byte = bytes[at];
        const bool closes = byte == '}' || byte == ']';
        if (search->depth == 0 && (closes || byte == ',' || is_space(byte))) {
            is_found = true;
            break;
        }
        at++;
        search->is_in_string = byte == '"';
        search->depth += byte == '{' || byte == '[';
        is_found = closes && --search->depth == 0;
    }
    search->at = at;
    return is_found;
}

/* ---- Walking through the text, item by item ---- */

static size_t space_skip(const char *bytes, size_t at, size_t n)
{
    while (at < n && is_space(bytes[at])) {
        at++;
    }
    return at;
}

/* Moves *at past `sign` and the white space after it. Returns SPLITTER_ITEM if a byte follows. */
static enum splitter_step sign_pass(char sign, const char *bytes, size_t n, size_t *at)
{
    if (bytes[*at] != sign) {
        return SPLITTER_BROKEN;
    }
    *at = space_skip(bytes, *at + 1, n);
    return *at < n ? SPLITTER_ITEM : SPLITTER_MORE;
}

/* Moves *at past a member's name and colon. Returns like sign_pass(). */
static enum splitter_step name_pass(const char *bytes, size_t n, size_t *at,
                                    struct body_range *ret_name)
{
    if (bytes[*at] != '"') {
        return SPLITTER_BROKEN;
    }
    const size_t begin = *at, end = quote_find(bytes, begin + 1, n) + 1;
    *at = space_skip(bytes, end, n);
    if (*at >= n) {
        return SPLITTER_MORE;
    }
    *ret_name = (struct body_range){bytes + begin, bytes + end};
    return sign_pass(':', bytes, n, at);
}

enum splitter_step splitter_step(struct splitter *splitter, const char *bytes, size_t n,
                                 struct body_range *ret_name)
{
    const bool is_in_object = (splitter->objects & 1) != 0;
    size_t at = splitter->taken = space_skip(bytes, splitter->taken, n);
    if (at == n) {
        return SPLITTER_MORE;
    }
    if (splitter->depth > 0 && bytes[at] == (is_in_object ? '}' : ']')) {
        splitter->taken++;
        splitter->depth--;
        splitter->objects >>= 1;
        splitter->needs_comma = true;
        return SPLITTER_END;
    }
    enum splitter_step step = SPLITTER_ITEM;
    if (splitter->depth > 0 && splitter->needs_comma) {
        step = sign_pass(',', bytes, n, &at);
    }
    if (step == SPLITTER_ITEM && is_in_object) {
        step = name_pass(bytes, n, &at, ret_name);
    }
    if (step == SPLITTER_MORE) {
        return step;
    }
    splitter->taken = at;
    if (step == SPLITTER_BROKEN || bytes[at] == ',' || bytes[at] == ']' || bytes[at] == '}') {
        return SPLITTER_BROKEN;
    }
    splitter->is_at_value = true;
    return SPLITTER_ITEM;
}

bool splitter_take(struct splitter *splitter, const char *bytes, size_t n,
                   struct body_range *ret_value)
{
    const char *value = bytes + splitter->taken;
    assert(splitter->is_at_value);
    if (!end_find(&splitter->search, value, n - splitter->taken)) {
        return false;
    }
    *ret_value = (struct body_range){value, value + splitter->search.at};
    splitter->taken += splitter->search.at;
    splitter->search = (struct splitter_search){0};
    splitter->is_at_value = false;
    splitter->needs_comma = true;
    return true;
}

void splitter_enter(struct splitter *splitter, const char *bytes)
{
    assert(splitter->is_at_value && splitter->depth < DEPTH_MAX);
    splitter->objects = splitter->objects << 1 | (bytes[splitter->taken] == '{');
    splitter->taken++;
    splitter->depth++;
    splitter->is_at_value = false;
    splitter->needs_comma = false;
}

/* ---- Reading a sequence or an array of objects ---- */

/* Whether the bytes at `taken` belong into splitter->outer. */
static bool is_in_outer(const struct splitter *splitter)
{
    return splitter->list != NULL && splitter->depth > 0 && !splitter->is_in_list;
}

/* Enters the item's value if it is the array of the objects, or may be or contain the list. */
static void item_enter(struct splitter *splitter, const char *bytes, struct body_range name)
{
    const char first = bytes[splitter->taken], *list = splitter->list;
    if (splitter->depth == 0) {
        if (first == (list == NULL ? '[' : '{')) {
            splitter_enter(splitter, bytes);
        }
    } else if (is_in_outer(splitter) && (first == '{' || first == '[') &&
               splitter->depth < DEPTH_MAX) {
        splitter_enter(splitter, bytes);
        if (first == '[' && name.at != NULL && body_range_bytes(name) == strlen(list) + 2 &&
            memcmp(name.at + 1, list, strlen(list)) == 0) {
            splitter->is_in_list = true;
        }
    }
}

/* Makes one step, and copies the bytes that it passes if they belong into splitter->outer. */
static enum splitter_step outer_step(struct splitter *splitter, const char *bytes, size_t n)
{
    const bool was_in_outer = is_in_outer(splitter);
    const size_t begin = space_skip(bytes, splitter->taken, n);
    struct body_range name = {0};
    const enum splitter_step step = splitter_step(splitter, bytes, n, &name);

    if (step == SPLITTER_ITEM) {
        item_enter(splitter, bytes, name);
    } else if (step == SPLITTER_END) {
        splitter->is_in_list = false;
        splitter->has_array_ended = splitter->list == NULL;
    }
    if (splitter->taken > begin && (was_in_outer || is_in_outer(splitter))) {
        text_add(&splitter->outer, bytes + begin, splitter->taken - begin);
    }
    return step;
}

enum splitter_part splitter_next(struct splitter *splitter, const char *bytes, size_t n,
                                 const char **ret_text, size_t *ret_n)
{
    struct text *outer = &splitter->outer;
    for (;;) {
        struct body_range value;
        if (!splitter->is_at_value) {
            const enum splitter_step step = outer_step(splitter, bytes, n);
            if (step == SPLITTER_MORE) {
                return SPLITTER_NONE;
            }
            if (step == SPLITTER_BROKEN) {
                splitter_close(splitter);
                *splitter = (struct splitter){.list = splitter->list, .taken = n};
                *ret_text = "";
                *ret_n = 0;
                return SPLITTER_OBJECT;
            }
            if (step == SPLITTER_END && splitter->list != NULL && splitter->depth == 0) {
                *ret_text = outer->bytes;
                *ret_n = outer->failed ? 0 : outer->n;
                outer->n = 0;
                return SPLITTER_OBJECT;
            }
        } else if (!splitter_take(splitter, bytes, n, &value)) {
            return SPLITTER_NONE;
        } else if (is_in_outer(splitter)) {
            text_add(outer, value.at, body_range_bytes(value));
        } else if (*value.at == '{') {
            *ret_text = value.at;
            *ret_n = body_range_bytes(value);
            return splitter->is_in_list ? SPLITTER_ELEMENT : SPLITTER_OBJECT;
        }
    }
}

json_t *splitter_load(const char *text, size_t n, const struct splitter_reader *reader)
{
    struct splitter splitter = {.list = reader->list};
    json_t *root = NULL;
    bool goes_on = true;
    while (goes_on) {
        const char *part_text = NULL;
        size_t part_len = 0;
        const enum splitter_part part = splitter_next(&splitter, text, n, &part_text, &part_len);
        json_t *object = row_json_load(part_text, part_len);
        if (part != SPLITTER_ELEMENT) {
            root = object;
            break;
        }
        goes_on = object != NULL && reader->take(reader->context, object);
        json_decref(object);
    }
    splitter_close(&splitter);
    return root;
}
