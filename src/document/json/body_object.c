/* A recursive-descent JSON parser for request bodies. See body_object.h.
 *
 * One pass validates the input, and copies names and values to an output buffer. The output is
 * never longer than the input, so one buffer of the body's size is enough. Afterwards the top-level
 * names are sorted to find duplicates. The parser stops at the first error, and body_fault.c builds
 * the message.
 */
#include "document/json/body_object.h"

#include "base/array.h"
#include "base/key.h"
#include "base/number.h"
#include "base/simd/byte_block.h"
#include "base/utf8.h"
#include "document/json/body_fault.h"
#include "document/json/body_value.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FEW_MEMBERS_MAX 8
#define DEPTH_MAX       256 /* The limit for the nesting of objects and arrays */

struct reader {
    const char *begin, *at, *end;
    char *out; /* Where the next byte of the result goes */
    enum body_fault fault;
};

bool body_refuse(struct body_error *error, int status, const char *code, const char *format, ...)
{
    va_list arguments;

    error->status = status;
    error->code = code;
    error->place[0] = '\0';
    va_start(arguments, format);
    vsnprintf(error->message, sizeof(error->message), format, arguments);
    va_end(arguments);
    return false;
}

static bool reader_fail(struct reader *reader, enum body_fault fault)
{
    reader->fault = fault;
    return false;
}

static bool is_next(const struct reader *reader, char c)
{
    return reader->at < reader->end && *reader->at == c;
}

static void skip_space(struct reader *reader)
{
    while (is_next(reader, ' ') || is_next(reader, '\n') || is_next(reader, '\r') ||
           is_next(reader, '\t')) {
        reader->at++;
    }
}

/* Copies everything that was read since `begin` to the result. */
static void keep_since(struct reader *reader, const char *begin)
{
    size_t n = (size_t)(reader->at - begin);

    memcpy(reader->out, begin, n);
    reader->out += n;
}

/* ---- Decoding strings ---- */

/* Parses four hexadecimal digits at `at`. Returns -1 if there are fewer. */
static long code_unit(const struct reader *reader, const char *at)
{
    long unit = 0;

    if (reader->end - at < 4) {
        return -1;
    }
    for (int i = 0; i < 4; i++) {
        const int digit = number_of_hex_digit(at[i]);
        if (digit < 0) {
            return -1;
        }
        unit = unit << 4 | digit;
    }
    return unit;
}

static void keep_character(struct reader *reader, uint32_t character)
{
    unsigned char bytes[4];
    size_t n = utf8_encoded_length(character);
    static const unsigned char leads[] = {0, 0, 0xc0, 0xe0, 0xf0};

    for (size_t i = n - 1; i > 0; i--) {
        bytes[i] = (unsigned char)(0x80 | (character & 0x3f));
        character >>= 6;
    }
    bytes[0] = (unsigned char)(leads[n] | character);
    memcpy(reader->out, bytes, n);
    reader->out += n;
}

/* Decodes a \uXXXX escape, or a surrogate pair of two such escapes, and appends the character as
 * UTF-8. */
static bool read_code(struct reader *reader)
{
    long first = code_unit(reader, reader->at + 2), second;

    if (first < 0) {
        return reader_fail(reader, BODY_FAULT_ESCAPE);
    }
    if (first < 0xd800 || first > 0xdfff) {
        keep_character(reader, (uint32_t)first);
        reader->at += 6;
        return true;
    }
    second = reader->end - reader->at >= 12 && reader->at[6] == '\\' && reader->at[7] == 'u'
                 ? code_unit(reader, reader->at + 8)
                 : -1;
    if (first > 0xdbff || second < 0xdc00 || second > 0xdfff) {
        return reader_fail(reader, BODY_FAULT_SURROGATE);
    }
    keep_character(reader,
                   0x10000 + ((uint32_t)(first - 0xd800) << 10 | (uint32_t)(second - 0xdc00)));
    reader->at += 12;
    return true;
}

static bool read_escape(struct reader *reader)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    const char *letter;

    if (reader->end - reader->at < 2) {
        return reader_fail(reader, BODY_FAULT_ESCAPE);
    }
    if (reader->at[1] == 'u') {
        return read_code(reader);
    }
    letter = memchr(letters, reader->at[1], sizeof(letters) - 1);
    if (letter == NULL) {
        return reader_fail(reader, BODY_FAULT_ESCAPE);
    }
    *reader->out++ = meanings[letter - letters];
    reader->at += 2;
    return true;
}

/* Skips to the next quote, backslash or control character. */
static void skip_plain(struct reader *reader)
{
    const char *at = reader->at;

    for (; reader->end - at >= BYTE_BLOCK; at += BYTE_BLOCK) {
        const unsigned char *block = (const unsigned char *)at;
        const uint64_t stops = byte_block_equal(block, '"') | byte_block_equal(block, '\\') |
                               ~byte_block_from(block, 0x20);
        if (stops != 0) {
            reader->at = at + __builtin_ctzll(stops);
            return;
        }
    }
    while (at < reader->end && *at != '"' && *at != '\\' && (unsigned char)*at >= 0x20) {
        at++;
    }
    reader->at = at;
}

/* Reads a string, starting at its opening quote, and appends the decoded characters to the result.
 */
static bool read_text(struct reader *reader)
{
    reader->at++;
    for (;;) {
        const char *begin = reader->at;
        skip_plain(reader);
        keep_since(reader, begin);
        if (is_next(reader, '"')) {
            reader->at++;
            return true;
        }
        if (!is_next(reader, '\\')) {
            return reader_fail(reader, BODY_FAULT_CONTROL);
        }
        if (!read_escape(reader)) {
            return false;
        }
    }
}

/* ---- Validating values, and copying them to the output without decoding ---- */

static bool copy_text(struct reader *reader)
{
    const char *begin = reader->at;
    char *out = reader->out;

    if (!read_text(reader)) {
        return false;
    }
    reader->out = out;
    keep_since(reader, begin);
    return true;
}

/* Skips decimal digits, and returns whether there was at least one. */
static bool skip_digits(struct reader *reader)
{
    const char *begin = reader->at;

    while (reader->at < reader->end && *reader->at >= '0' && *reader->at <= '9') {
        reader->at++;
    }
    return reader->at > begin;
}

static bool skip_number(struct reader *reader)
{
    reader->at += is_next(reader, '-');
    if (is_next(reader, '0')) {
        reader->at++;
    } else if (!skip_digits(reader)) {
        return false;
    }
    if (is_next(reader, '.')) {
        reader->at++;
        if (!skip_digits(reader)) {
            return false;
        }
    }
    if (is_next(reader, 'e') || is_next(reader, 'E')) {
        reader->at++;
        reader->at += is_next(reader, '-') || is_next(reader, '+');
        if (!skip_digits(reader)) {
            return false;
        }
    }
    /* A delimiter must follow the number. This rejects 007, 0x1F, 1.2.3 and 10k. */
    return reader->at == reader->end || strchr(",]} \t\r\n", *reader->at) != NULL;
}

static bool copy_number(struct reader *reader)
{
    const char *begin = reader->at;

    if (!skip_number(reader)) {
        reader->at = begin;
        return reader_fail(reader, BODY_FAULT_NUMBER);
    }
    keep_since(reader, begin);
    return true;
}

static bool copy_word(struct reader *reader, const char *word)
{
    const char *begin = reader->at;
    size_t n = strlen(word);

    if ((size_t)(reader->end - begin) < n || memcmp(begin, word, n) != 0) {
        return reader_fail(reader, BODY_FAULT_VALUE);
    }
    reader->at += n;
    keep_since(reader, begin);
    return true;
}

static void copy_byte(struct reader *reader)
{
    *reader->out++ = *reader->at++;
}

/* Skips the colon after a name. */
static bool skip_colon(struct reader *reader)
{
    skip_space(reader);
    if (!is_next(reader, ':')) {
        return reader_fail(reader, BODY_FAULT_COLON);
    }
    reader->at++;
    skip_space(reader);
    return true;
}

static bool copy_nested(struct reader *reader, unsigned depth);

static bool copy_value(struct reader *reader, unsigned depth)
{
    switch (reader->at < reader->end ? *reader->at : '\0') {
    case '"':
        return copy_text(reader);
    case '{':
    case '[':
        return copy_nested(reader, depth);
    case 't':
        return copy_word(reader, "true");
    case 'f':
        return copy_word(reader, "false");
    case 'n':
        return copy_word(reader, "null");
    case '-':
    case '0' ... '9':
        return copy_number(reader);
    default:
        return reader_fail(reader, BODY_FAULT_VALUE);
    }
}

static bool copy_nested(struct reader *reader, unsigned depth)
{
    char end = *reader->at == '{' ? '}' : ']';

    if (depth == DEPTH_MAX) {
        return reader_fail(reader, BODY_FAULT_DEPTH);
    }
    copy_byte(reader);
    skip_space(reader);
    if (is_next(reader, end)) {
        copy_byte(reader);
        return true;
    }
    for (;;) {
        if (end == '}') {
            if (!is_next(reader, '"')) {
                return reader_fail(reader, BODY_FAULT_NAME);
            }
            if (!copy_text(reader) || !skip_colon(reader)) {
                return false;
            }
            *reader->out++ = ':';
        }
        if (!copy_value(reader, depth + 1)) {
            return false;
        }
        skip_space(reader);
        if (!is_next(reader, ',')) {
            break;
        }
        copy_byte(reader);
        skip_space(reader);
    }
    if (!is_next(reader, end)) {
        return reader_fail(reader, BODY_FAULT_SEPARATOR);
    }
    copy_byte(reader);
    return true;
}

/* ---- The top-level object ---- */

static enum body_kind kind_of(char first)
{
    switch (first) {
    case '"':
        return BODY_TEXT;
    case '{':
    case '[':
        return BODY_NESTED;
    case 't':
    case 'f':
        return BODY_BOOLEAN;
    case 'n':
        return BODY_NULL;
    default:
        return BODY_NUMBER;
    }
}

static bool read_member(struct reader *reader, struct body_member *ret_member)
{
    struct body_member member = {.name = reader->out,
                                 .name_at = (size_t)(reader->at - reader->begin)};

    if (!is_next(reader, '"')) {
        return reader_fail(reader, BODY_FAULT_NAME);
    }
    if (!read_text(reader)) {
        return false;
    }
    member.name_len = (size_t)(reader->out - member.name);
    if (!skip_colon(reader)) {
        return false;
    }
    member.value = reader->out;
    member.kind = reader->at < reader->end ? kind_of(*reader->at) : BODY_NULL;
    if (member.kind == BODY_TEXT) {
        if (!read_text(reader)) {
            return false;
        }
    } else if (!copy_value(reader, 1)) {
        return false;
    }
    member.value_len = (size_t)(reader->out - member.value);
    *ret_member = member;
    return true;
}

static bool read_members(struct reader *reader, size_t members_max, struct body_object *object)
{
    size_t capacity = 0;

    reader->at++; /* Skip the opening brace */
    skip_space(reader);
    if (is_next(reader, '}')) {
        reader->at++;
        return true;
    }
    for (;;) {
        if (object->n == members_max) {
            return reader_fail(reader, BODY_FAULT_MANY);
        }
        if (!array_reserve(&object->members, &capacity, object->n + 1)) {
            return reader_fail(reader, BODY_FAULT_MEMORY);
        }
        if (!read_member(reader, &object->members[object->n])) {
            return false;
        }
        object->n++;
        skip_space(reader);
        if (!is_next(reader, ',')) {
            break;
        }
        reader->at++;
        skip_space(reader);
    }
    if (!is_next(reader, '}')) {
        return reader_fail(reader, BODY_FAULT_SEPARATOR);
    }
    reader->at++;
    return true;
}

static int by_name(const void *left, const void *right)
{
    const struct body_member *a = *(const struct body_member *const *)left;
    const struct body_member *b = *(const struct body_member *const *)right;
    const int order = key_compare(a->name, a->name_len, b->name, b->name_len);

    /* Equal names are ordered by their position. */
    return order != 0 ? order : (a->name_at > b->name_at) - (a->name_at < b->name_at);
}

/* Whether a few names plainly differ, which spares most small objects the sort. */
static bool few_names_differ(const struct body_object *object)
{
    if (object->n > FEW_MEMBERS_MAX) {
        return false;
    }
    for (size_t i = 1; i < object->n; i++) {
        for (size_t j = 0; j < i; j++) {
            const struct body_member *a = &object->members[i], *b = &object->members[j];
            if (a->name_len == b->name_len && memcmp(a->name, b->name, a->name_len) == 0) {
                return false;
            }
        }
    }
    return true;
}

static bool names_differ(struct reader *reader, const struct body_object *object)
{
    const struct body_member **sorted;
    bool differ = true;

    if (few_names_differ(object)) {
        return true;
    }
    sorted = malloc(object->n * sizeof(*sorted));
    if (sorted == NULL) {
        return reader_fail(reader, BODY_FAULT_MEMORY);
    }
    for (size_t i = 0; i < object->n; i++) {
        sorted[i] = &object->members[i];
    }
    qsort(sorted, object->n, sizeof(*sorted), by_name);
    for (size_t i = 1; i < object->n && differ; i++) {
        const struct body_member *a = sorted[i - 1], *b = sorted[i];
        if (a->name_len == b->name_len && memcmp(a->name, b->name, a->name_len) == 0) {
            reader->at = reader->begin + b->name_at;
            differ = reader_fail(reader, BODY_FAULT_DUPLICATE);
        }
    }
    free(sorted);
    return differ;
}

/* Converts reader->fault to an HTTP status and a message in *ret_error. Always returns false. */
static bool fault_tell(const struct reader *reader, size_t members_max,
                       struct body_error *ret_error)
{
    switch (reader->fault) {
    case BODY_FAULT_MEMORY:
        return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
    case BODY_FAULT_MANY:
        return body_refuse(ret_error, 400, "invalid_body",
                           "the object has more than %zu members; send several requests",
                           members_max);
    default:
        return body_fault_tell(reader->begin, (size_t)(reader->end - reader->begin),
                               (size_t)(reader->at - reader->begin), reader->fault, ret_error);
    }
}

/* Checks that only white space is left. */
static bool read_end(struct reader *reader)
{
    skip_space(reader);
    return reader->at == reader->end || reader_fail(reader, BODY_FAULT_REST);
}

bool body_object_read(const char *bytes, size_t n, size_t members_max,
                      struct body_object *ret_object, struct body_error *ret_error)
{
    size_t mark = utf8_mark_bytes(bytes, n);
    struct reader reader = {.begin = bytes + mark, .at = bytes + mark, .end = bytes + n};
    struct body_object object = {0};

    skip_space(&reader);
    if (reader.at == reader.end || *reader.at != '{' || utf8_prefix(bytes, n) < n) {
        return body_fault_tell_start(reader.begin, n - mark, (size_t)(reader.at - reader.begin),
                                     ret_error);
    }
    object.text = reader.out = malloc(n);
    if (object.text == NULL) {
        reader.fault = BODY_FAULT_MEMORY;
    } else if (read_members(&reader, members_max, &object) && read_end(&reader) &&
               names_differ(&reader, &object)) {
        *ret_object = object;
        return true;
    }
    body_object_free(&object);
    return fault_tell(&reader, members_max, ret_error);
}

void body_object_free(struct body_object *object)
{
    free(object->members);
    free(object->text);
}

const struct body_member *body_object_find(const struct body_object *object, const char *name)
{
    for (size_t i = 0; i < object->n; i++) {
        const struct body_member *member = &object->members[i];
        if (member->name_len == strlen(name) && memcmp(member->name, name, member->name_len) == 0) {
            return member;
        }
    }
    return NULL;
}

/* ---- Validating any JSON value, for body_value.h ---- */

static bool read_whole(struct reader *reader, struct body_range *ret_value)
{
    struct body_range value = {.at = reader->at};

    if (!copy_value(reader, 0)) {
        return false;
    }
    value.end = reader->at;
    if (!read_end(reader)) {
        return false;
    }
    *ret_value = value;
    return true;
}

bool body_value_read(struct body_range text, char *buffer, struct body_range *ret_value,
                     struct body_error *ret_error)
{
    text.at += utf8_mark_bytes(text.at, body_range_bytes(text));
    const size_t n = body_range_bytes(text);
    struct reader reader = {.begin = text.at, .at = text.at, .end = text.end, .out = buffer};

    skip_space(&reader);
    if (reader.at == reader.end || utf8_prefix(text.at, n) < n) {
        return body_fault_tell_start(text.at, n, (size_t)(reader.at - reader.begin), ret_error);
    }
    return read_whole(&reader, ret_value) || fault_tell(&reader, 0, ret_error);
}

bool body_value_check(struct body_range text, char *buffer, size_t *ret_at,
                      enum body_fault *ret_fault)
{
    struct reader reader = {.begin = text.at, .at = text.at, .end = text.end, .out = buffer};
    struct body_range value;

    skip_space(&reader);
    if (read_whole(&reader, &value)) {
        return true;
    }
    *ret_at = (size_t)(reader.at - reader.begin);
    *ret_fault = reader.fault;
    return false;
}

size_t body_string_decode(struct body_range string, char *out)
{
    struct reader reader = {.at = string.at, .end = string.end, .out = out};

    (void)read_text(&reader);
    return (size_t)(reader.out - out);
}
