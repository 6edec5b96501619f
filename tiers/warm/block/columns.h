/* A *table* of numbers, stored by column. Column blocks (warm/block/column_block.h) consist of such tables.
 * Does no I/O.
 *
 * Each *line* of a table has a number in every column. A column stores its least number once, and
 * for each line only the difference, in as few bits as the largest difference needs. So equal
 * numbers take no room, and any line can be read without the others. For each column:
 *
 *   varint  base: the least number
 *   u8      width: bits of a difference, 0 to 56, or 64
 *           the differences, lowest bit first, and zeros up to a whole byte
 *
 * A table without lines has no bytes. Its user stores the numbers of lines and columns.
 */
#ifndef TIERS_WARM_BLOCK_COLUMNS_H
#define TIERS_WARM_BLOCK_COLUMNS_H

#include "base/bytes.h"

#define WARM_COLUMNS_MAX       16
#define WARM_COLUMNS_LINES_MAX 512

/* ---- Reading a table ---- */

struct warm_column {
    uint64_t base;
    uint32_t first_bit; /* Of the differences, counted from the `origin` of warm_columns_read */
    uint32_t width;
};

/* Reads the heads of `n` columns from `in`, and passes their differences. At least 8 bytes must lie
 * between `origin` and the table. Sets in->failed if the table is invalid. */
void warm_columns_read(struct bytes_reader *in, const unsigned char *origin, size_t n_lines,
                       struct warm_column *ret_columns, size_t n);

/* Returns the number of a line. Loads the 8 bytes that end with that number, so that it never reads
 * past the table. */
static inline uint64_t warm_column_get(const struct warm_column *column,
                                       const unsigned char *origin, size_t line)
{
    if (column->width == 0) {
        return column->base;
    }
    const size_t end_bit = column->first_bit + (line + 1) * column->width;
    const uint64_t word = bytes_little_endian_get(origin + (end_bit + 7) / 8 - 8, 8);
    return column->base + (word << (-end_bit % 8) >> (64 - column->width));
}

/* Returns the sum of the lines from `first` to below `end`. */
uint64_t warm_column_sum(const struct warm_column *column, const unsigned char *origin,
                         size_t first, size_t end);

/* ---- Building a table ---- */

/* All that decides the size of a table. */
struct warm_columns_shape {
    size_t n_lines;
    uint32_t head_bytes; /* Of all columns */
    uint32_t line_bits;  /* The sum of all widths */
    struct warm_column_range {
        uint64_t least, most; /* `least` is above `most` until a line has a number */
    } ranges[WARM_COLUMNS_MAX];
};

struct warm_columns {
    size_t n;
    struct warm_columns_shape shape;
    /* The shape before the last line, if that line has changed a range. */
    struct warm_columns_shape before;
    bool has_widened;
    uint64_t lines[WARM_COLUMNS_LINES_MAX][WARM_COLUMNS_MAX];
};

/* Empties the table, and gives it `n` columns. */
void warm_columns_begin(struct warm_columns *table, size_t n);
/* Appends a line to a table that has room. A number that warm_columns_set does not give it takes no
 * extra bits, and reads as the column's base. */
void warm_columns_add(struct warm_columns *table);
/* Takes the last line out again, if the table has more than `n_lines`. */
void warm_columns_undo(struct warm_columns *table, size_t n_lines);
/* Extends the range of a column to this number. For warm_columns_set. */
void warm_columns_widen(struct warm_columns *table, size_t column, uint64_t number);

/* Sets a number of the last line. */
static inline void warm_columns_set(struct warm_columns *table, size_t column, uint64_t number)
{
    const struct warm_column_range *range = &table->shape.ranges[column];
    table->lines[table->shape.n_lines - 1][column] = number;
    if (number < range->least || number > range->most) {
        warm_columns_widen(table, column, number);
    }
}

/* Returns at least the size of the table, and at most a byte for each column more. It is faster than
 * warm_columns_size. */
static inline size_t warm_columns_bound(const struct warm_columns *table)
{
    const struct warm_columns_shape *shape = &table->shape;
    if (shape->n_lines == 0) {
        return 0;
    }
    return shape->head_bytes + shape->n_lines * shape->line_bits / 8 + table->n;
}

size_t warm_columns_size(const struct warm_columns *table);
/* Encodes the table into warm_columns_size bytes, and returns their end. */
unsigned char *warm_columns_write(const struct warm_columns *table, unsigned char *out);

#endif
