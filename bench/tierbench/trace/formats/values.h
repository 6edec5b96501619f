/* Parses one field of a line in a request trace: a number, a key or an operation. The common cases
 * are inline. The functions load 8 bytes at a time, so each text must be followed by 8 bytes of
 * readable memory. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_VALUES_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_VALUES_H

#include "tierbench/trace/formats/lines.h"

#include <endian.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define EACH_BYTE(byte) (0x0101010101010101u * (uint64_t)(byte))

/* Loads 8 bytes as a little-endian number. */
ALWAYS_INLINE uint64_t load_word(const char *bytes)
{
    uint64_t word;

    memcpy(&word, bytes, sizeof(word));
    return le64toh(word);
}

/* Parses 1 to 8 decimal digits at once, by combining them into groups of two, four and eight. */
ALWAYS_INLINE bool digits_parse(const char *bytes, size_t n, uint64_t *ret_number)
{
    uint64_t word = (load_word(bytes) ^ EACH_BYTE('0')) << (64 - 8 * n);

    if (((word | (word + EACH_BYTE(0x76))) & EACH_BYTE(0x80)) != 0) {
        return false;
    }
    word = (word * (10 * 0x100 + 1) >> 8) & 0x00ff00ff00ff00ff;
    word = (word * (100 * 0x10000 + 1) >> 16) & 0x0000ffff0000ffff;
    *ret_number = word * (10000 * 0x100000000 + 1) >> 32;
    return true;
}

/* The slow path of number_parse(), for a plus sign or more than 16 digits. */
bool number_parse_long(struct text text, uint64_t *ret_number);

/* Reads a whole number below 2^64, which may have a plus sign. */
ALWAYS_INLINE bool number_parse(struct text text, uint64_t *ret_number)
{
    uint64_t high, low;

    if (text.length - 1 < 8) {
        if (digits_parse(text.bytes, text.length, ret_number)) {
            return true;
        }
    } else if (text.length - 1 < 16 && digits_parse(text.bytes, text.length - 8, &high) &&
               digits_parse(text.bytes + text.length - 8, 8, &low)) {
        *ret_number = high * 100000000 + low;
        return true;
    }
    return number_parse_long(text, ret_number);
}

ALWAYS_INLINE bool number_parse_32(struct text text, uint32_t *ret_number)
{
    uint64_t number;

    if (!number_parse(text, &number) || number > UINT32_MAX) {
        return false;
    }
    *ret_number = (uint32_t)number;
    return true;
}

bool text_is_number(struct text text);

static inline bool begins_with_digit(struct text text)
{
    return text.length > 0 && text.bytes[0] >= '0' && text.bytes[0] <= '9';
}

/* Whether the text equals `word`, or contains `part`. Both functions ignore case. */
bool text_is(struct text text, const char *word);
bool text_has(struct text text, const char *part);

ALWAYS_INLINE uint64_t hash_of_text(struct text text)
{
    return XXH3_64bits(text.bytes, text.length);
}

/* Caches the operation code for each operation name in a trace, such as 'r' for "get", to avoid
 * searching the list of names for each line. A zeroed struct is an empty cache. */
struct op_memo {
    struct op_memo_entry {
        uint64_t word;
        char op;
    } entries[64];
};

/* Returns look_up(text), cached in `memo`. The result is 0 for an unknown word. */
ALWAYS_INLINE char op_parse(struct op_memo *memo, struct text text, char (*look_up)(struct text))
{
    if (text.length == 0) {
        return 0;
    }
    uint64_t word = text.length < 8 ? load_word(text.bytes) << (64 - 8 * text.length) | text.length
                                    : hash_of_text(text) | 8;
    struct op_memo_entry *entry = &memo->entries[word * 0x9e3779b97f4a7c15 >> 58];
    if (entry->word != word) {
        *entry = (struct op_memo_entry){word, look_up(text)};
    }
    return entry->op;
}

/* Maps the usual operation names of caches, HTTP and block devices to r, w or d. Returns 0 for
 * other words. */
char op_of_word(struct text text);

/* Whether the text is one of the words in `list`, ignoring case. A blank must follow each word of
 * the list. */
bool text_is_among(struct text text, const char *list);

#endif
