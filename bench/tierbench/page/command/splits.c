/* Draws cost against latency on the HTML page of `tierbench run`. A split is a choice of sizes for
 * memory, SSD and disk. The charts of all policies have the same axes. */
#include "tierbench/page/command/splits.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *member, *name;
    enum number_unit unit;
} columns[] = {
    {"hot_bytes", "Memory", NUMBER_BYTES},
    {"warm_bytes", "SSD", NUMBER_BYTES},
    {"cold_bytes", "Disk", NUMBER_BYTES},
    {"share_hot", "Hot share", NUMBER_SHARE},
    {"share_cold", "Cold share", NUMBER_SHARE},
    {"cost", "Cost", NUMBER_PLAIN},
    {"latency_us", "Mean read", NUMBER_MICROSECONDS},
};

static const json_t *splits_of(const json_t *policy)
{
    const json_t *splits = json_object_get(policy, "splits");

    return json_is_object(splits) ? splits : NULL;
}

static bool is_known(const json_t *split)
{
    return !isnan(member_number(split, "cost") + member_number(split, "latency_us"));
}

static bool is_feasible(const json_t *splits)
{
    return !json_is_false(json_object_get(splits, "feasible"));
}

/* Returns the label of the recommended split. If no split meets the target latency, the JSON field
 * "cheapest" holds the split that comes nearest. */
static const char *name_of_chosen(const json_t *splits)
{
    return is_feasible(splits) ? "cheapest" : "nearest";
}

static void add_callout(struct lines *chart, const json_t *split, const char *name,
                        struct svg_style style)
{
    if (!is_known(split)) {
        return;
    }
    struct callout *callout = &chart->callouts[chart->n_callouts++];
    *callout = (struct callout){name, "", member_number(split, "cost"),
                                member_number(split, "latency_us"), style};
    text_format(callout->detail, sizeof(callout->detail), "%s for %s",
                number_text(callout->y, NUMBER_MICROSECONDS).text,
                number_text(callout->x, NUMBER_PLAIN).text);
    axis_include(&chart->x, callout->x);
    axis_include(&chart->y, callout->y);
}

/* Replaces the chart's content with the splits of one policy. The ranges of the axes never shrink.
 */
static void fill(struct lines *chart, const json_t *splits)
{
    const json_t *frontier = json_object_get(splits, "frontier");
    const json_t *measured = json_object_get(splits, "measured"),
                 *cheapest = json_object_get(splits, "cheapest");
    bool same = is_feasible(splits) && json_equal(measured, cheapest);
    size_t n = json_array_size(frontier), drawn = n < LINES_POINTS_MAX ? n : LINES_POINTS_MAX;

    chart->n = chart->n_callouts = 0;
    lines_add(chart, "frontier", svg_style_of(0));
    for (size_t i = 0; i < drawn; i++) {
        const json_t *split = json_array_get(frontier, drawn == n ? i : i * (n - 1) / (drawn - 1));
        lines_add_point(chart, member_number(split, "cost"),
                        estimate_exact(member_number(split, "latency_us")));
    }
    if (!same) {
        add_callout(chart, measured, "sizes of this run",
                    (struct svg_style){"colour1", SVG_SQUARE});
    }
    add_callout(chart, cheapest, same ? "cheapest: the sizes of this run" : name_of_chosen(splits),
                (struct svg_style){"colour2", SVG_DIAMOND});
    chart->rule_y = member_number(splits, "target_us");
    chart->rule_name = isnan(chart->rule_y) ? NULL : "target";
    axis_include(&chart->y, chart->rule_y);
}

/* Formats a tier's size for a sentence, such as "4.00 MiB of". Returns "no" for a size of 0. */
static struct number amount_of(const json_t *split, const char *member)
{
    double bytes = member_number(split, member);
    struct number amount = {"no"};

    if (bytes != 0) {
        text_format(amount.text, sizeof(amount.text), "%s of",
                    number_text(bytes, NUMBER_BYTES).text);
    }
    return amount;
}

static void describe_split(struct page *page, const char *opening, const json_t *split)
{
    fprintf(page->out,
            "%s <b>%s memory, %s SSD and %s disk</b>. It costs %s a month, and a mean "
            "read takes an estimated %s. ",
            opening, amount_of(split, "hot_bytes").text, amount_of(split, "warm_bytes").text,
            amount_of(split, "cold_bytes").text,
            number_text(member_number(split, "cost"), NUMBER_PLAIN).text,
            number_text(member_number(split, "latency_us"), NUMBER_MICROSECONDS).text);
}

/* Writes a paragraph with the target latency, the recommended split, and the caveats. */
static void write_recommendation(struct page *page, const json_t *splits)
{
    const json_t *cheapest = json_object_get(splits, "cheapest");
    bool feasible = is_feasible(splits);
    struct number target = number_text(member_number(splits, "target_us"), NUMBER_MICROSECONDS);
    double in_memory = member_number(splits, "memory_cost");

    fputs("<p class=\"answer\">", page->out);
    fprintf(page->out, feasible ? "The target is %s. " : "No split meets the target of %s. ",
            target.text);
    if (is_known(cheapest)) {
        describe_split(page, feasible ? "The cheapest split that meets it has" : "The nearest has",
                       cheapest);
    }
    if (!isnan(in_memory)) {
        fprintf(page->out, "All data in memory would cost %s.",
                number_text(in_memory, NUMBER_PLAIN).text);
    }
    if (member_number(splits, "sample_share") < 1) {
        fputs(" Sizes and costs are for all keys, not only for the sample.", page->out);
    }
    const json_t *doubts = json_object_get(splits, "doubts");
    for (size_t i = 0; i < json_array_size(doubts); i++) {
        const char *doubt = json_string_value(json_array_get(doubts, i));
        fputc(' ', page->out);
        html_sentence(page, doubt != NULL ? doubt : "");
    }
    fputs("</p>\n", page->out);
}

static void write_row(struct table *table, const json_t *policy, const char *name,
                      const json_t *split)
{
    if (is_known(split)) {
        table_row(table);
        table_text(table, member_text(policy, "policy"));
        table_text(table, name);
        for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
            table_number(table, member_number(split, columns[i].member), columns[i].unit);
        }
    }
}

static void write_table(struct page *page, const json_t *const *policies, size_t n)
{
    struct table table = table_begin_numbers(page);

    table_text_column(&table, "Policy");
    table_text_column(&table, "Split");
    for (size_t i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
        table_column(&table, columns[i].name, columns[i].unit);
    }
    for (size_t p = 0; p < n; p++) {
        const json_t *splits = splits_of(policies[p]),
                     *frontier = json_object_get(splits, "frontier");
        write_row(&table, policies[p], "this run", json_object_get(splits, "measured"));
        write_row(&table, policies[p], name_of_chosen(splits), json_object_get(splits, "cheapest"));
        for (size_t i = 0; i < json_array_size(frontier); i++) {
            write_row(&table, policies[p], "frontier", json_array_get(frontier, i));
        }
    }
    table_end(&table);
}

static void draw(struct page *page, struct lines *chart, const json_t *const *policies, size_t n)
{
    html_figure_begin(
        page, "Cost against latency",
        "Each point is a split of the data over memory, SSD and disk. On the "
        "frontier no other split is "
        "both cheaper and faster. Only the sizes and shares of this run are measured; the other "
        "points are estimates. The costs are those of the tiers. Unlike the cost in the "
        "other figures and tables, they leave out the engine's fixed memory. The disk of an "
        "estimate includes the newest segment, but its cost does not.");
    if (n == 1) {
        lines_draw(page, chart, false);
        write_recommendation(page, splits_of(policies[0]));
    } else {
        html_panels_begin(page);
        for (size_t p = 0; p < n; p++) {
            if (splits_of(policies[p]) != NULL) {
                fill(chart, splits_of(policies[p]));
                html_panel_begin(page, member_text(policies[p], "policy"));
                lines_draw(page, chart, true);
                write_recommendation(page, splits_of(policies[p]));
                html_panel_end(page);
            }
        }
        html_panels_end(page);
    }
    write_table(page, policies, n);
    html_figure_end(page);
}

/* For each eviction policy whose costs could not be estimated, writes the reason (JSON field
 * "splits_unknown"). Policies with the same reason share one paragraph. */
static void write_reasons(struct page *page, const json_t *const *policies, size_t n)
{
    bool told[LINES_MAX] = {false};

    for (size_t p = 0; p < n; p++) {
        const char *why = member_text(policies[p], "splits_unknown");
        if (why[0] == '\0' || told[p]) {
            continue;
        }
        fputs("<p class=\"remark\">Cost against latency is not known for ", page->out);
        for (size_t other = p; other < n; other++) {
            if (strcmp(why, member_text(policies[other], "splits_unknown")) == 0) {
                fputs(other > p ? ", " : "", page->out);
                html_text(page, member_text(policies[other], "policy"));
                told[other] = true;
            }
        }
        fputs(": ", page->out);
        html_text(page, why);
        fputs(why[strlen(why) - 1] == '.' ? "</p>\n" : ".</p>\n", page->out);
    }
}

void splits_figure(struct page *page, const json_t *const *policies, size_t n)
{
    struct lines *chart = lines_make(page, axis_make("Cost for a month", NUMBER_PLAIN, true),
                                     axis_make("Mean read latency", NUMBER_MICROSECONDS, true));
    bool any = false;

    for (size_t p = 0; chart != NULL && p < n; p++) {
        if (splits_of(policies[p]) != NULL) {
            fill(chart, splits_of(policies[p]));
            any |= lines_have_points(chart) || chart->n_callouts > 0;
        }
    }
    if (any) {
        draw(page, chart, policies, n);
    }
    write_reasons(page, policies, n);
    free(chart);
}
