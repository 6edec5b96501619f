/* Writes the HTML report of `tierbench compare`. Its chart shows each difference between the
 * results A and B relative to A, so that measurements with different units share one axis. */
#include "tierbench/page/command/command.h"

#include "tierbench/base/text.h"
#include "tierbench/page/about.h"
#include "tierbench/page/chart/dots.h"
#include "tierbench/page/command/measured.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Most rows in the chart. If there are more, significant differences are chosen first, and then
 * larger before smaller. */
#define ROWS_DRAWN_MAX 72

static const struct verdict_words {
    const char *name, *words, *term;
    struct svg_style style;
    bool real;
} verdicts[] = {
    {"better", "better", "B is better", {"colour1", SVG_CIRCLE}, true},
    {"worse", "worse", "B is worse", {"colour2", SVG_SQUARE}, true},
    {"differs", "differs", "B differs", {"colour0", SVG_DIAMOND}, true},
    {"noise", "noise", "Noise", {"hollow", SVG_CIRCLE}, false},
    {"equal", "equal", "Equal", {"hollow", SVG_SQUARE}, false},
    {"unknown", "too few rounds", "Too few rounds to tell", {"hollow", SVG_DIAMOND}, false},
};

#define N_VERDICTS (sizeof(verdicts) / sizeof(verdicts[0]))

struct row {
    const json_t *json;
    size_t index;
    /* The measured quantity; FIGURES_N if this release does not know its name. */
    enum figure_id figure;
    struct number figure_name;
    const struct verdict_words *verdict;
    struct estimate change; /* (B - A) / A; NAN if A is 0 and B is not */
};

static struct row read_row(const json_t *json, size_t index)
{
    struct row row = {.json = json, .index = index, .verdict = verdicts};
    struct estimate difference = member_interval(json_object_get(json, "difference"));
    double a = fabs(member_interval(json_object_get(json, "a")).mean);

    while (row.figure < FIGURES_N &&
           strcmp(figures[row.figure].name, member_text(json, "figure")) != 0) {
        row.figure++;
    }
    if (row.figure < FIGURES_N) {
        row.figure_name = measured_name(row.figure);
    } else {
        text_format(row.figure_name.text, sizeof(row.figure_name.text), "%s",
                    member_text(json, "figure"));
    }
    while (row.verdict < &verdicts[N_VERDICTS - 1] &&
           strcmp(row.verdict->name, member_text(json, "verdict")) != 0) {
        row.verdict++;
    }
    row.change =
        a > 0 ? (struct estimate){difference.mean / a, difference.low / a, difference.high / a}
              : estimate_exact(difference.mean == 0 ? 0 : NAN);
    return row;
}

static int by_figure(const void *first, const void *second)
{
    const struct row *a = first, *b = second;

    if (a->figure != b->figure) {
        return a->figure < b->figure ? -1 : 1;
    }
    return a->index < b->index ? -1 : a->index > b->index;
}

static int by_importance(const void *first, const void *second)
{
    const struct row *a = first, *b = second;
    double size_a = fmin(fabs(a->change.mean), INFINITY),
           size_b = fmin(fabs(b->change.mean), INFINITY);

    if (a->verdict->real != b->verdict->real) {
        return a->verdict->real ? -1 : 1;
    }
    return size_a > size_b ? -1 : size_a < size_b ? 1 : by_figure(a, b);
}

static void write_facts(struct page *page, const struct row *rows, size_t n)
{
    html_facts_begin(page);
    for (const struct verdict_words *verdict = verdicts; verdict < verdicts + N_VERDICTS;
         verdict++) {
        size_t count = 0;
        char text[64];
        for (size_t i = 0; i < n; i++) {
            count += rows[i].verdict == verdict;
        }
        text_format(text, sizeof(text), "%zu of %s", count, text_count(n, "figure").text);
        html_fact(page, verdict->term, count > 0 ? text : "");
    }
    html_facts_end(page);
}

static void write_table(struct table table, const struct row *rows, size_t n)
{
    table_text_column(&table, "Figure");
    table_text_column(&table, "Subject");
    table_column(&table, "A", NUMBER_PLAIN);
    table_column(&table, "B", NUMBER_PLAIN);
    table_column(&table, "B − A", NUMBER_PLAIN);
    table_column(&table, "Change", NUMBER_CHANGE);
    table_text_column(&table, "Verdict");
    for (const struct row *row = rows; row < rows + n; row++) {
        enum number_unit unit = row->figure < FIGURES_N ? measured_unit(row->figure) : NUMBER_PLAIN;
        table_row(&table);
        table_text(&table, row->figure_name.text);
        table_text(&table, member_text(row->json, "subject"));
        table_estimate(&table, member_interval(json_object_get(row->json, "a")), unit, false);
        table_estimate(&table, member_interval(json_object_get(row->json, "b")), unit, false);
        table_estimate(&table, member_interval(json_object_get(row->json, "difference")),
                       unit == NUMBER_SHARE ? NUMBER_POINTS : unit, row->verdict->real);
        table_number(&table, row->change.mean, NUMBER_CHANGE);
        table_text(&table, row->verdict->words);
    }
    table_end(&table);
}

static void draw(struct page *page, const struct row *rows, size_t n, bool all)
{
    struct dot_row drawn[ROWS_DRAWN_MAX];
    struct dots chart = {
        .axis = axis_make("Change from A to B", NUMBER_CHANGE, false), .rows = drawn, .n = n};
    bool one_subject = true, any_wide = false;
    /* The largest relative change to which a drawn confidence interval may extend. Wider intervals
     * are omitted: they would stretch the axis until all differences look like zero. */
    double reach = 2;
    char explanation[400];

    for (size_t i = 0; i < n; i++) {
        reach = fmax(reach, 3 * fabs(rows[i].change.mean));
        one_subject &=
            strcmp(member_text(rows[i].json, "subject"), member_text(rows[0].json, "subject")) == 0;
    }
    for (size_t i = 0; i < n; i++) {
        const struct row *row = &rows[i];
        bool wide = row->change.low < -reach || row->change.high > reach;
        drawn[i] = (struct dot_row){
            .group = one_subject ? NULL : row->figure_name.text,
            .name = one_subject ? row->figure_name.text : member_text(row->json, "subject"),
            .style = row->verdict->style,
            .marks = {wide ? estimate_exact(row->change.mean) : row->change}};
        text_format(drawn[i].note, sizeof(drawn[i].note), "%s, %s%s",
                    isnan(row->change.mean) ? "A is 0"
                                            : number_text(row->change.mean, NUMBER_CHANGE).text,
                    row->verdict->words, wide ? " *" : "");
        any_wide |= wide;
    }
    text_format(explanation, sizeof(explanation), "%s%s%s",
                "Each difference as a share of A, with its confidence interval. A difference is "
                "noise if its "
                "interval contains 0. Filled marks are real differences.",
                any_wide ? " At a * the interval is too wide to draw; the table has it." : "",
                all ? "" : " The figure shows only the largest differences, the real ones first.");
    html_figure_begin(page, "How B differs from A", explanation);
    dots_draw(page, &chart, false);
    if (all) {
        write_table(table_begin(page, "All differences", false), rows, n);
    } else {
        write_table(table_begin_numbers(page), rows, n);
    }
    html_figure_end(page);
}

static void write_side(struct page *page, const char *title, const json_t *side)
{
    html_element(page, "h2", title);
    fputs("<dl class=\"about\">\n", page->out);
    html_fact(page, "File", member_text(side, "file"));
    html_fact(page, "Load", member_text(side, "load"));
    about_facts(page, json_object_get(side, "about"));
    fputs("</dl>\n", page->out);
}

void page_of_compare(struct page *page, const json_t *results)
{
    const json_t *array = json_object_get(results, "rows");
    size_t n = json_array_size(array), n_drawn = n < ROWS_DRAWN_MAX ? n : ROWS_DRAWN_MAX;
    struct row *rows = html_allocate(page, n, sizeof(*rows));

    if (rows == NULL) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        rows[i] = read_row(json_array_get(array, i), i);
    }
    write_facts(page, rows, n);
    if (n > 0) {
        qsort(rows, n, sizeof(*rows), by_importance);
        qsort(rows, n_drawn, sizeof(*rows), by_figure);
        draw(page, rows, n_drawn, n_drawn == n);
    } else {
        html_remark(page, "The two results have no figure in common.");
    }
    if (n > n_drawn) {
        qsort(rows, n, sizeof(*rows), by_figure);
        write_table(table_begin(page, "All differences", true), rows, n);
    }
    write_side(page, "Result A", json_object_get(results, "a"));
    write_side(page, "Result B", json_object_get(results, "b"));
    free(rows);
}
