/* Takes a text apart into lines and fields, in place. The common cases are inline, because they run
 * for each request. All texts must lie in the window of an input, whose padding may be loaded. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_LINES_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_LINES_H

#include "tierbench/trace/formats/format.h"

#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define ALWAYS_INLINE static inline __attribute__((always_inline))

/* Later fields of a line are dropped. */
#define FIELDS_MAX 256

struct fields {
    size_t n;
    struct text at[FIELDS_MAX];
};

/* Bit i of the result tells whether byte i of 16 lies between `low` and `high`. */
ALWAYS_INLINE unsigned bytes_between(const char *bytes, unsigned char low, unsigned char high)
{
#ifdef __SSE2__
    __m128i vector = _mm_loadu_si128((const void *)bytes);

    if (__builtin_constant_p(low == high) && low == high) {
        return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(vector, _mm_set1_epi8((char)low)));
    }
    vector = _mm_sub_epi8(vector, _mm_set1_epi8((char)low));
    __m128i limited = _mm_min_epu8(vector, _mm_set1_epi8((char)(high - low)));
    return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(vector, limited));
#else
    unsigned mask = 0;

    for (unsigned i = 0; i < 16; i++) {
        mask |= (unsigned)((unsigned char)(bytes[i] - low) <= high - low) << i;
    }
    return mask;
#endif
}

static inline bool is_blank(char byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

struct text text_trim(struct text text);

/* Makes the bytes before `newline` the current line. */
ALWAYS_INLINE void line_take(struct parser *parser, char *newline)
{
    const char *start = parser->input.at;

    parser->line.bytes = start;
    parser->line.length = (size_t)(newline - start) - (newline > start && newline[-1] == '\r');
    parser->line_number++;
    parser->input.at = newline + 1;
}

/* For line_next(), if the window has no complete line. */
int line_next_after_fill(struct parser *parser);

/* Advances parser->line. Returns 1, 0 at the end, or -1. A line has at most 1 MiB. */
ALWAYS_INLINE int line_next(struct parser *parser)
{
    struct input *input = &parser->input;
    char *newline = memchr(input->at, '\n', (size_t)(input->end - input->at));

    if (newline == NULL) {
        return line_next_after_fill(parser);
    }
    line_take(parser, newline);
    return 1;
}

/* Implements read() for a format with at most one request on a line. `parse` gets each line that is
 * neither empty nor begins with #. It returns 1 with a record, 0 without, or -1. */
ALWAYS_INLINE long lines_read(struct parser *parser, struct trace_record *ret_records, size_t n,
                              int (*parse)(struct parser *, struct trace_record *))
{
    size_t used = 0;

    while (used < n) {
        int result = line_next(parser);
        if (result == 0) {
            break;
        }
        if (result > 0) {
            bool skipped = parser->line.length == 0 || parser->line.bytes[0] == '#';
            result = skipped ? 0 : parse(parser, &ret_records[used]);
        }
        if (result < 0) {
            return -1;
        }
        used += (size_t)result;
    }
    return (long)used;
}

/* Takes the next line from the front of `rest`, for a look ahead. It skips blank lines and those
 * that begin with #, and adds all to *line_number, which may be NULL. It leaves out a last line
 * without an end, which may be a fragment, unless that is all of `rest` and `first` is set. */
bool line_peek(struct text *rest, bool first, struct text *ret_line, uint64_t *line_number);

/* Splits at each `separator`. Returns false if the line needs a closer look, because it has another
 * byte up to the blank, or a quote. */
ALWAYS_INLINE bool fields_split(struct text line, char separator, struct fields *ret_fields)
{
    const char *start = line.bytes;
    struct text *field = ret_fields->at;
    unsigned odd = 0;

    for (size_t i = 0; i < line.length; i += 16) {
        const char *block = line.bytes + i;
        unsigned inside = line.length - i < 16 ? (1u << (line.length - i)) - 1 : 0xffff;
        unsigned found = bytes_between(block, separator, separator) & inside;
        odd |= bytes_between(block, 0, '"') & inside & ~found;
        for (; found != 0 && field < &ret_fields->at[FIELDS_MAX - 1]; found &= found - 1) {
            const char *end = block + __builtin_ctz(found);
            *field++ = (struct text){start, (size_t)(end - start)};
            start = end + 1;
        }
    }
    *field++ = (struct text){start, (size_t)(line.bytes + line.length - start)};
    ret_fields->n = (size_t)(field - ret_fields->at);
    return odd == 0;
}

/* Splits at each `separator`, and trims the fields. */
void fields_split_trimmed(struct text line, char separator, struct fields *ret_fields);

/* Splits at runs of blanks and tabs. Returns false if the line has a comma or a NUL. */
ALWAYS_INLINE bool fields_split_words(struct text line, struct fields *ret_fields)
{
    size_t n = 0, start = 0;
    unsigned odd = 0;

    for (size_t i = 0; i <= line.length; i += 16) {
        const char *block = line.bytes + i;
        unsigned inside = line.length - i < 16 ? (1u << (line.length - i)) - 1 : 0xffff;
        unsigned found = bytes_between(block, ' ', ' ') | bytes_between(block, '\t', '\t') |
                         bytes_between(block, '\r', '\r');
        odd |= (bytes_between(block, ',', ',') | bytes_between(block, 0, 0)) & inside;
        /* The end of the line ends a word, too. */
        for (found = ((found & inside) | (inside + 1)) & 0xffff; found != 0; found &= found - 1) {
            size_t end = i + (size_t)__builtin_ctz(found);
            if (end > start && n < FIELDS_MAX) {
                ret_fields->at[n++] = (struct text){line.bytes + start, end - start};
            }
            start = end + 1;
        }
    }
    ret_fields->n = n;
    return odd == 0;
}

#endif
