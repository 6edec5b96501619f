/* Splits input into lines and fields, in place. The common cases are inline, because they run for
 * each request. All strings must lie in the input buffer (the window), because these functions read
 * past their end, into its padding. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_LINES_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_LINES_H

#include "tierbench/trace/formats/format.h"

#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define ALWAYS_INLINE static inline __attribute__((always_inline))

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* The most fields of a line. Further fields are dropped. */
#define FIELDS_MAX 256

struct fields {
    size_t n;
    /* Has spare room, because fields_split() checks the limit only every 16 bytes. */
    struct text at[FIELDS_MAX + 16];
};

/* Bit i of the result tells whether byte i of a block of 16 is `byte`. */
ALWAYS_INLINE unsigned bytes_equal(const char *block, char byte)
{
#ifdef __SSE2__
    __m128i vector = _mm_loadu_si128((const void *)block);

    return (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(vector, _mm_set1_epi8(byte)));
#else
    unsigned mask = 0;

    for (unsigned i = 0; i < 16; i++) {
        mask |= (unsigned)(block[i] == byte) << i;
    }
    return mask;
#endif
}

static inline bool is_blank(char byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

/* Removes leading and trailing blanks. This is the slow path of text_trim(). */
struct text text_trim_blanks(struct text text);

ALWAYS_INLINE struct text text_trim(struct text text)
{
    bool bare = text.length == 0 || ((unsigned char)text.bytes[0] > ' ' &&
                                     (unsigned char)text.bytes[text.length - 1] > ' ');

    return __builtin_expect(bare, 1) ? text : text_trim_blanks(text);
}

static inline const char *text_end(struct text text)
{
    return text.bytes + text.length;
}

/* The rest of a text from `at` on. */
static inline struct text text_from(struct text text, const char *at)
{
    return (struct text){at, (size_t)(text_end(text) - at)};
}

static inline bool text_begins(struct text text, const char *prefix)
{
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

/* Makes the bytes before `newline` the current line. */
ALWAYS_INLINE void line_take(struct parser *parser, char *newline)
{
    const char *start = parser->input.at;

    parser->line.bytes = start;
    parser->line.length = (size_t)(newline - start) - (newline > start && newline[-1] == '\r');
    parser->line_number++;
    parser->input.at = newline + 1;
}

/* The slow path of line_next(): reads more input if the window has no complete line. */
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

/* Reads more input unless `bytes` bytes follow the current line. parser->line stays valid, but may
 * move. Returns 0 or -1. */
int line_need_more(struct parser *parser, size_t bytes);

/* One line may stand for many requests, as with a repeat count. Moves up to `n` of the remaining
 * requests to `ret_records`, and returns their number. */
size_t expansion_take(struct expansion *expansion, struct trace_record *ret_records, size_t n);

/* Skips a first line such as sep=; with which spreadsheets name the separator. Sets
 * parser->separator. */
void line_take_separator(struct parser *parser);

/* A quick test whether the line may be empty, a comment, or the start of a concatenated file. */
ALWAYS_INLINE bool line_is_special(struct text line)
{
    return line.length == 0 || line.bytes[0] == '#' || line.bytes[0] == BYTE_ORDER_MARK[0] ||
           memcmp(line.bytes, "sep=", 4) == 0;
}

/* Whether to skip the current line, for which line_is_special() was true. Removes its byte order
 * mark, if any. */
bool line_skip_special(struct parser *parser);

/* Implements trace_format.read for a line-based format. `parse` is called for each line except
 * empty ones, comments and sep= lines. It returns 1 if it made a record, 0 if not, or -1 on error.
 * If the line stands for further requests, it puts them into parser->expansion. */
ALWAYS_INLINE long lines_read(struct parser *parser, struct trace_record *ret_records, size_t n,
                              int (*parse)(struct parser *, struct trace_record *))
{
    size_t used = 0;

    while (used < n) {
        if (parser->expansion.left > 0) {
            used += expansion_take(&parser->expansion, &ret_records[used], n - used);
            continue;
        }
        int result = line_next(parser);
        if (result == 0) {
            break;
        }
        if (result < 0) {
            return -1;
        }
        if (__builtin_expect(line_is_special(parser->line), 0) && line_skip_special(parser)) {
            continue;
        }
        result = parse(parser, &ret_records[used]);
        if (result < 0) {
            return -1;
        }
        used += (size_t)result;
    }
    return (long)used;
}

/* Handles a line that cannot be parsed: returns 0 if it is blank, and otherwise fails with the
 * message `why`. */
__attribute__((cold)) int line_refuse(struct parser *parser, const char *why);

/* Whether a last line without a newline looks truncated: it has fewer fields than each of at least
 * 8 lines before it. Used by formats with optional fields. */
static inline bool line_seems_cut(size_t n_fields, size_t n_fields_min, uint64_t n_lines)
{
    return n_fields < n_fields_min && n_lines >= 8;
}

#define LINE_CUT_DOUBT "it may be cut: its last line has no end, and fewer fields than all others"

/* A sample is the first lines of a file, from which its format is guessed. It omits blank lines,
 * comments and sep= lines. It also omits a line that is only partly buffered, unless that is the
 * first. */
#define SAMPLE_LINES_MAX 64
struct sample {
    size_t n;
    struct text lines[SAMPLE_LINES_MAX];
};

void sample_take(struct text head, struct sample *ret_sample);

/* Takes the first line off `rest`, which is not empty. Drops a byte order mark. */
struct text text_take_line(struct text *rest);

/* Advances parser->line to the line that has the byte `at` of the window. */
void line_advance_to(struct parser *parser, const char *at);

/* Splits at each `separator`. Returns false if the line has a quote or a NUL. */
ALWAYS_INLINE bool fields_split(struct text line, char separator, struct fields *ret_fields)
{
    const char *start = line.bytes;
    ret_fields->n = 0;
    struct text *field = ret_fields->at;
    unsigned odd = 0;

    for (size_t i = 0; i < line.length; i += 16) {
        const char *block = line.bytes + i;
        unsigned inside = line.length - i < 16 ? (1u << (line.length - i)) - 1 : 0xffff;
        unsigned found = bytes_equal(block, separator) & inside;
        odd |= (bytes_equal(block, '"') | bytes_equal(block, '\0')) & inside;
        if (field >= &ret_fields->at[FIELDS_MAX]) {
            continue;
        }
        for (; found != 0; found &= found - 1) {
            const char *end = block + __builtin_ctz(found);
            *field++ = (struct text){start, (size_t)(end - start)};
            start = end + 1;
        }
    }
    *field++ = text_from(line, start);
    size_t n = (size_t)(field - ret_fields->at);
    ret_fields->n = n < FIELDS_MAX ? n : FIELDS_MAX;
    return odd == 0;
}

/* Splits at runs of blanks and tabs. Returns false if the line has a comma or a NUL. */
ALWAYS_INLINE bool fields_split_words(struct text line, struct fields *ret_fields)
{
    size_t n = 0, start = 0;
    unsigned odd = 0;

    for (size_t i = 0; i <= line.length; i += 16) {
        const char *block = line.bytes + i;
        unsigned inside = line.length - i < 16 ? (1u << (line.length - i)) - 1 : 0xffff;
        unsigned found =
            bytes_equal(block, ' ') | bytes_equal(block, '\t') | bytes_equal(block, '\r');
        odd |= (bytes_equal(block, ',') | bytes_equal(block, '\0')) & inside;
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

/* Splits as the plain format does: at commas, or at blanks if the line has no comma. The fields are
 * not trimmed. Returns false if the line has a NUL. */
ALWAYS_INLINE bool fields_split_plain(struct text line, struct fields *ret_fields)
{
    return fields_split_words(line, ret_fields) || fields_split(line, ',', ret_fields) ||
           memchr(line.bytes, '\0', line.length) == NULL;
}

#endif
