/* Writes the numbers of a line chart as a table. The table takes the shape that fits a page: a
 * column for each x, a column for each curve, or else a row for each point. */
#include "tierbench/page/chart/lines.h"

#include "tierbench/page/table.h"

static bool lines_share_x(const struct lines *chart)
{
    for (size_t i = 1; i < chart->n; i++) {
        if (chart->lines[i].n != chart->lines[0].n) {
            return false;
        }
        for (size_t p = 0; p < chart->lines[i].n; p++) {
            if (chart->lines[i].points[p].x != chart->lines[0].points[p].x) {
                return false;
            }
        }
    }
    return true;
}

static void write_cell(struct table *table, const struct lines *chart, size_t line, size_t point)
{
    struct estimate y = chart->lines[line].points[point].y;
    bool beaten = chart->lines[line].bound, beats = false;

    for (size_t i = 0; i < chart->n; i++) {
        beaten |= !chart->lines[i].bound && chart->lines[i].points[point].y.mean < y.mean;
        beats |= chart->lines[i].points[point].y.mean > y.mean;
    }
    table_estimate(table, y, chart->y.unit, chart->least_is_best && beats && !beaten);
}

static void write_row_for_each_line(struct table *table, const struct lines *chart)
{
    table_text_column(table, chart->x.title);
    for (size_t p = 0; p < chart->lines[0].n; p++) {
        table_column(table, number_text(chart->lines[0].points[p].x, chart->x.unit).text,
                     chart->y.unit);
    }
    for (size_t i = 0; i < chart->n; i++) {
        table_row(table);
        table_text(table, chart->lines[i].name);
        for (size_t p = 0; p < chart->lines[i].n; p++) {
            write_cell(table, chart, i, p);
        }
    }
}

static void write_row_for_each_x(struct table *table, const struct lines *chart)
{
    table_column(table, chart->x.title, chart->x.unit);
    for (size_t i = 0; i < chart->n; i++) {
        table_column(table, chart->lines[i].name, chart->y.unit);
    }
    for (size_t p = 0; p < chart->lines[0].n; p++) {
        table_row(table);
        table_number(table, chart->lines[0].points[p].x, chart->x.unit);
        for (size_t i = 0; i < chart->n; i++) {
            write_cell(table, chart, i, p);
        }
    }
}

static void write_row_for_each_point(struct table *table, const struct lines *chart)
{
    table_text_column(table, "Curve");
    table_column(table, chart->x.title, chart->x.unit);
    table_column(table, chart->y.title, chart->y.unit);
    for (size_t i = 0; i < chart->n; i++) {
        for (size_t p = 0; p < chart->lines[i].n; p++) {
            table_row(table);
            table_text(table, chart->lines[i].name);
            table_number(table, chart->lines[i].points[p].x, chart->x.unit);
            table_estimate(table, chart->lines[i].points[p].y, chart->y.unit, false);
        }
    }
}

void lines_table(struct page *page, const struct lines *chart, const char *title)
{
    struct table table;

    if (title != NULL) {
        table = table_begin(page, title, false);
    } else {
        table = table_begin_numbers(page);
    }
    bool shared = lines_share_x(chart);
    if (shared && chart->lines[0].n <= LINES_COLUMNS_MAX && chart->n > 1) {
        write_row_for_each_line(&table, chart);
    } else if (shared && chart->n <= LINES_COLUMNS_MAX) {
        write_row_for_each_x(&table, chart);
    } else {
        write_row_for_each_point(&table, chart);
    }
    table_end(&table);
}
