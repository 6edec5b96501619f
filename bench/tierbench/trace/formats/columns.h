/* Finds the separator, the header and the columns of a CSV file. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_COLUMNS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_COLUMNS_H

#include "tierbench/trace/formats/times.h"

/* The meanings that a column can have. A key may be joined from up to four columns. */
enum column {
    COLUMN_KEY,
    COLUMN_KEY_2,
    COLUMN_KEY_3,
    COLUMN_KEY_4,
    COLUMN_SIZE,
    COLUMN_OP,
    COLUMN_TIME,
    COLUMN_TTL,
    COLUMNS
};
#define COLUMN_ABSENT FIELDS_MAX

#define COLUMNS_WORDS_MAX 16

/* A word that the user has defined in --columns as the name of an operation, with its meaning: 'r'
 * (read), 'w' (write) or 'd' (delete). */
struct op_word {
    char text[24];
    char op;
};

struct columns {
    char separator;     /* Field separator; ' ' means runs of blanks and tabs */
    size_t at[COLUMNS]; /* Each column's field index from 0, or COLUMN_ABSENT */
    enum time_unit time_unit, ttl_unit;
    size_t n_fields;       /* Fields in the header, or else in the first row */
    struct text header;    /* Points into the input buffer; empty without a header */
    struct text first_row; /* Points into the input buffer; the header if no row follows */
    /* Points into the header's line: the input is skipped up to the end of that line. NULL without
     * a header. */
    const char *skip;
    /* The header has an unquoted field `key`, and is not separated by ; or |. Quotes in the rows
     * are then part of the keys. */
    bool bare;
    struct op_word words[COLUMNS_WORDS_MAX];
    size_t n_words;
};

/* Finds the columns from a plain trace's header, a first line with a field `key`. Returns false if
 * there is no such header. */
bool columns_of_header(struct text head, struct columns *ret_columns);

/* Finds the columns from the --columns option. Returns 0 or -1. */
int columns_of_option(struct parser *parser, struct columns *ret_columns);

/* Returns 'r' (read), 'w' (write) or 'd' (delete) if `field` is an operation name that the user has
 * defined in --columns. Otherwise returns 0. */
char columns_op_of(const struct columns *columns, struct text field);

/* Whether the line looks like one key of several words, rather than one word or KEY SIZE OP. Used
 * for files whose header has one column. */
bool line_is_phrase(struct text line);

#endif
