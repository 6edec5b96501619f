/* Writes an HTML table. Call table_begin(), add the columns, call table_row() and add the cells for
 * each row, and call table_end(). Numeric cells also carry their unformatted value, which page.js
 * uses for sorting and copying. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_TABLE_H
#define TIERKV_BENCH_TIERBENCH_PAGE_TABLE_H

#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

struct table {
    struct page *page;
    bool folded;
    size_t n_rows;
};

/* Begins a table. If `folded`, the table shows only its title until the reader opens it. */
struct table table_begin(struct page *page, const char *title, bool folded);

/* Begins the folded table that lists the data of the current <figure>. */
struct table table_begin_numbers(struct page *page);

void table_text_column(struct table *table, const char *name);

void table_column(struct table *table, const char *name, enum number_unit unit);

void table_row(struct table *table);

void table_text(struct table *table, const char *text);

void table_number(struct table *table, double value, enum number_unit unit);

/* Writes a cell with a mean and its interval. `best` emphasizes the cell. */
void table_estimate(struct table *table, struct estimate estimate, enum number_unit unit,
                    bool best);

void table_end(struct table *table);

#endif
