/* Reads and builds tables of numbers that are stored by column. See warm/block/columns.h. */
#include "warm/block/columns.h"

#include "base/number.h"

#include <assert.h>
#include <string.h>

/* A wider difference could span nine bytes. It gets 64 bits, and so begins with a byte. */
#define NARROW_BITS_MAX 56

static size_t differences_bytes(size_t n_lines, size_t width)
{
    return (n_lines * width + 7) / 8;
}

/* ---- Reading a table ---- */

/* Reads the head of one column, and passes its differences. Returns false if they are invalid. Each
 * look-up reads about 16 heads, so the most common one has a short path: a base of one byte, and no
 * differences. */
static inline bool column_read(struct bytes_reader *in, const unsigned char *origin, size_t n_lines,
                               struct warm_column *ret_column)
{
    if (bytes_left(in) >= 2 && in->at[0] < 128 && in->at[1] == 0) {
        *ret_column = (struct warm_column){.base = in->at[0]};
        in->at += 2;
        return true;
    }
    const uint64_t base = bytes_get_varint_lax(in);
    const uint32_t width = (uint32_t)bytes_get(in, 1);
    *ret_column = (struct warm_column){
        .base = base, .first_bit = (uint32_t)(in->at - origin) * 8, .width = width};
    (void)bytes_take(in, differences_bytes(n_lines, width));
    return !in->failed && (width <= NARROW_BITS_MAX || width == 64);
}

void warm_columns_read(struct bytes_reader *in, const unsigned char *origin, size_t n_lines,
                       struct warm_column *ret_columns, size_t n)
{
    assert(in->at - origin >= 8);
    if (n_lines == 0) {
        return;
    }
    struct bytes_reader rest = *in; /* A local copy can stay in registers */
    for (struct warm_column *column = ret_columns; column < ret_columns + n; column++) {
        if (!column_read(&rest, origin, n_lines, column)) {
            in->failed = true;
            return;
        }
    }
    in->at = rest.at;
}

uint64_t warm_column_sum(const struct warm_column *column, const unsigned char *origin,
                         size_t first, size_t end)
{
    if (column->width == 0) {
        return (end - first) * column->base;
    }
    uint64_t sum = 0;
    for (size_t line = first; line < end; line++) {
        sum += warm_column_get(column, origin, line);
    }
    return sum;
}

/* ---- Building a table ---- */

static uint64_t base_of(const struct warm_column_range *range)
{
    return range->least <= range->most ? range->least : 0;
}

static unsigned width_of(const struct warm_column_range *range)
{
    if (range->least >= range->most) {
        return 0;
    }
    const unsigned bits = 64 - (unsigned)__builtin_clzll(range->most - range->least);
    return bits <= NARROW_BITS_MAX ? bits : 64;
}

static unsigned head_bytes(const struct warm_column_range *range)
{
    return (unsigned)bytes_varint_size(base_of(range)) + 1;
}

void warm_columns_begin(struct warm_columns *table, size_t n)
{
    assert(n <= WARM_COLUMNS_MAX);
    struct warm_columns_shape *shape = &table->shape;
    table->n = n;
    shape->n_lines = 0;
    shape->head_bytes = 0;
    shape->line_bits = 0;
    for (size_t i = 0; i < n; i++) {
        shape->ranges[i] = (struct warm_column_range){.least = UINT64_MAX};
        shape->head_bytes += head_bytes(&shape->ranges[i]);
    }
}

void warm_columns_add(struct warm_columns *table)
{
    assert(table->shape.n_lines < WARM_COLUMNS_LINES_MAX);
    memset(table->lines[table->shape.n_lines++], 0, sizeof(*table->lines));
    table->has_widened = false;
}

void warm_columns_undo(struct warm_columns *table, size_t n_lines)
{
    if (table->shape.n_lines == n_lines) {
        return;
    }
    assert(table->shape.n_lines == n_lines + 1);
    if (table->has_widened) {
        table->shape = table->before;
    }
    table->shape.n_lines = n_lines;
}

void warm_columns_widen(struct warm_columns *table, size_t column, uint64_t number)
{
    struct warm_columns_shape *shape = &table->shape;
    if (!table->has_widened) {
        table->before = *shape;
        table->has_widened = true;
    }
    struct warm_column_range *range = &shape->ranges[column];
    shape->head_bytes -= head_bytes(range);
    shape->line_bits -= width_of(range);
    range->least = number_min(range->least, number);
    range->most = number_max(range->most, number);
    shape->head_bytes += head_bytes(range);
    shape->line_bits += width_of(range);
}

size_t warm_columns_size(const struct warm_columns *table)
{
    const struct warm_columns_shape *shape = &table->shape;
    if (shape->n_lines == 0) {
        return 0;
    }
    size_t size = shape->head_bytes;
    for (size_t i = 0; i < table->n; i++) {
        size += differences_bytes(shape->n_lines, width_of(&shape->ranges[i]));
    }
    return size;
}

/* Writes the differences of one column. A number that was never set is 0, and becomes the base. */
static unsigned char *differences_write(const struct warm_columns *table, size_t column,
                                        uint64_t base, unsigned width, unsigned char *out)
{
    uint64_t word = 0;
    unsigned bits = 0; /* The bits of `word` that are taken */
    for (size_t line = 0; line < table->shape.n_lines; line++) {
        const uint64_t difference = number_max(table->lines[line][column], base) - base;
        word |= difference << bits;
        bits += width;
        if (bits >= 64) {
            bytes_little_endian_put(out, word, 8);
            out += 8;
            bits -= 64;
            word = bits > 0 ? difference >> (width - bits) : 0;
        }
    }
    bytes_little_endian_put(out, word, (bits + 7) / 8);
    return out + (bits + 7) / 8;
}

unsigned char *warm_columns_write(const struct warm_columns *table, unsigned char *out)
{
    if (table->shape.n_lines == 0) {
        return out;
    }
    for (size_t i = 0; i < table->n; i++) {
        const struct warm_column_range *range = &table->shape.ranges[i];
        const unsigned width = width_of(range);
        out = bytes_varint_put(out, base_of(range));
        *out++ = (unsigned char)width;
        if (width > 0) {
            out = differences_write(table, i, base_of(range), width, out);
        }
    }
    return out;
}
