/* Tables of columns: each kind of head reads back, and an invalid table is refused. */
#include "lib/test.h"

#include "warm/block/columns.h"

enum { TABLE_AT = 8, LINES = 3 };

/* For each column: its first number, and how much each line adds. The bases lie on both sides of
 * the largest varint of one byte. */
static const struct {
    uint64_t base, step;
} numbers[] = {{0, 0}, {127, 0}, {128, 0}, {0, 1}, {127, 5}, {128, UINT64_C(1) << 60}, {1, 0}};

#define COLUMNS (sizeof(numbers) / sizeof(*numbers))

static unsigned char bytes[256];
static struct warm_column columns[COLUMNS];

/* Encodes the table into `bytes`, and returns its size. */
static size_t table_write(void)
{
    static struct warm_columns table;
    warm_columns_begin(&table, COLUMNS);
    for (size_t line = 0; line < LINES; line++) {
        warm_columns_add(&table);
        for (size_t i = 0; i < COLUMNS; i++) {
            warm_columns_set(&table, i, numbers[i].base + line * numbers[i].step);
        }
    }
    return (size_t)(warm_columns_write(&table, bytes + TABLE_AT) - (bytes + TABLE_AT));
}

static struct bytes_reader table_read(size_t size)
{
    struct bytes_reader in = bytes_reader_of(bytes + TABLE_AT, size);
    warm_columns_read(&in, bytes, LINES, columns, COLUMNS);
    return in;
}

TEST(every_number_reads_back)
{
    const struct bytes_reader rest = table_read(table_write());
    assert_false(rest.failed);
    assert_int_equal(bytes_left(&rest), 0);
    for (size_t line = 0; line < LINES; line++) {
        for (size_t i = 0; i < COLUMNS; i++) {
            assert_int_equal(warm_column_get(&columns[i], bytes, line),
                             numbers[i].base + line * numbers[i].step);
        }
    }
}

TEST(a_truncated_table_is_refused)
{
    for (size_t size = table_write(); size-- > 0;) {
        assert_true(table_read(size).failed);
    }
}

TEST(a_width_that_no_table_has_is_refused)
{
    (void)table_write();
    for (unsigned char width = 57; width < 64; width++) {
        bytes[TABLE_AT + 1] = width;
        assert_true(table_read(sizeof(bytes) - TABLE_AT).failed);
    }
}
