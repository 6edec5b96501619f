/* Writes the tables of the HTML report. The optional end tags of rows and numeric cells are
 * omitted, to keep long tables small. */
#include "tierbench/page/table.h"

#include <math.h>

struct table table_begin(struct page *page, const char *title, bool folded)
{
    fputs(folded ? "<details class=\"table\">" : "<div class=\"table\">", page->out);
    html_element(page, folded ? "summary" : "h3", title);
    fputs("<div class=\"scroll\"><table aria-label=\"", page->out);
    html_text(page, title);
    fputs("\"><thead><tr>", page->out);
    return (struct table){.page = page, .folded = folded};
}

struct table table_begin_numbers(struct page *page)
{
    char title[48];

    snprintf(title, sizeof(title), "Numbers of figure %u", page->n_figures);
    return table_begin(page, title, true);
}

void table_text_column(struct table *table, const char *name)
{
    html_element(table->page, "th scope=\"col\" class=\"text\"", name);
}

void table_column(struct table *table, const char *name, enum number_unit unit)
{
    char tag[48];

    snprintf(tag, sizeof(tag), "th scope=\"col\" data-unit=\"%s\"", number_unit_name(unit));
    html_element(table->page, tag, name);
}

void table_row(struct table *table)
{
    fputs(table->n_rows++ == 0 ? "<tbody>\n<tr>" : "\n<tr>", table->page->out);
}

void table_text(struct table *table, const char *text)
{
    html_element(table->page, "td class=\"text\"", text);
}

void table_number(struct table *table, double value, enum number_unit unit)
{
    table_estimate(table, estimate_exact(value), unit, false);
}

void table_estimate(struct table *table, struct estimate estimate, enum number_unit unit, bool best)
{
    FILE *out = table->page->out;

    if (!isfinite(estimate.mean)) {
        fputs("<td data-value=\"\">–", out);
        return;
    }
    int digits = estimate.mean == floor(estimate.mean) ? 17 : 9;
    fprintf(out, "<td%s data-value=\"%.*g\"", best ? " class=\"best\"" : "", digits, estimate.mean);
    if (estimate_has_interval(estimate)) {
        fprintf(out, " data-low=\"%.9g\" data-high=\"%.9g\">%s <small>%s</small>", estimate.low,
                estimate.high, number_text(estimate.mean, unit).text,
                estimate_interval_text(estimate, unit).text);
    } else {
        fprintf(out, ">%s", number_text(estimate.mean, unit).text);
    }
}

void table_end(struct table *table)
{
    fprintf(table->page->out, "</table></div></%s>\n", table->folded ? "details" : "div");
}
