/* Finds the separator, the header and the columns of a CSV file. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_COLUMNS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_COLUMNS_H

#include "tierbench/trace/formats/times.h"

/* A key may be joined from several columns. */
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

/* The user's own word for an operation. */
struct op_word {
    char text[24];
    char op;
};

struct columns {
    char separator;     /* As for table_split() */
    size_t at[COLUMNS]; /* From 0, or COLUMN_ABSENT */
    enum time_unit time_unit, ttl_unit;
    size_t n_fields;       /* Of the header, or else of the first row */
    struct text header;    /* In the window; empty if there is none */
    struct text first_row; /* In the window; the header if no row follows */
    const char *skip;      /* A byte of the last line before the rows, or NULL */
    bool bare; /* A plain header without quotes, semicolons or bars; keys keep their quotes */
    struct op_word words[COLUMNS_WORDS_MAX];
    size_t n_words;
};

/* By the header of the plain format: the first line has a field `key`. Returns false without. */
bool columns_of_header(struct text head, struct columns *ret_columns);

/* By the text of --columns. Returns 0 or -1. */
int columns_of_option(struct parser *parser, struct columns *ret_columns);

/* Returns r, w or d if the field is one of the user's words, or else 0. */
char columns_op_of(const struct columns *columns, struct text field);

/* Below a header of one column: is the line one key of several words? Otherwise it is one word, or
 * it may be a request of the plain format. */
bool line_is_phrase(struct text line);

#endif
