/* Writes the HTML report of `tierbench simulate`, which compares the miss ratios of eviction
 * policies. The JSON results are first put into a grid by policy and cache capacity, from which all
 * charts are drawn. A round is one repetition of the simulation. */
#include "tierbench/page/command/command.h"

#include "tierbench/base/statistics.h"
#include "tierbench/base/text.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define CAPACITIES_MAX  64
#define SECONDS_IN_HOUR 3600

struct grid {
    const json_t *root;
    enum number_unit unit; /* Unit of the capacities: bytes or objects */
    const char *policies[LINES_MAX];
    double capacities[CAPACITIES_MAX];              /* In ascending order */
    const json_t *cells[LINES_MAX][CAPACITIES_MAX]; /* Result by policy and capacity, or NULL */
    /* For each capacity, the result of optimal eviction (Belady's algorithm), or NULL. */
    const json_t *bounds[CAPACITIES_MAX];
    size_t n_policies, n_capacities;
    bool incomplete; /* Some results did not fit into the grid */
};

/* Returns the index of the named policy, or n_policies if the grid lacks it. */
static size_t find_policy(const struct grid *grid, const char *name)
{
    size_t i = 0;

    while (i < grid->n_policies && strcmp(grid->policies[i], name) != 0) {
        i++;
    }
    return i;
}

/* Returns the index of `capacity` in the sorted capacities, or the index at which to insert it. */
static size_t find_capacity(const struct grid *grid, double capacity)
{
    size_t i = 0;

    while (i < grid->n_capacities && grid->capacities[i] < capacity) {
        i++;
    }
    return i;
}

static void read_grid(struct grid *grid)
{
    const json_t *results = json_object_get(grid->root, "results");

    for (size_t i = 0; i < json_array_size(results); i++) {
        double capacity = member_number(json_array_get(results, i), "capacity");
        size_t c = find_capacity(grid, capacity), n = grid->n_capacities;
        if (!isnan(capacity) && n < CAPACITIES_MAX && (c == n || grid->capacities[c] != capacity)) {
            memmove(&grid->capacities[c + 1], &grid->capacities[c], (n - c) * sizeof(double));
            grid->capacities[c] = capacity;
            grid->n_capacities++;
        }
    }
    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i);
        double capacity = member_number(result, "capacity");
        size_t p = find_policy(grid, member_text(result, "policy"));
        size_t c = find_capacity(grid, capacity);
        if (p == LINES_MAX || c == grid->n_capacities || grid->capacities[c] != capacity) {
            grid->incomplete = true;
            continue;
        }
        grid->policies[p] = member_text(result, "policy");
        grid->n_policies += p == grid->n_policies;
        grid->cells[p][c] = result;
    }
    const json_t *bounds = json_object_get(grid->root, "belady");
    for (size_t i = 0; i < json_array_size(bounds); i++) {
        double capacity = member_number(json_array_get(bounds, i), "capacity");
        size_t c = find_capacity(grid, capacity);
        if (c < grid->n_capacities && grid->capacities[c] == capacity) {
            grid->bounds[c] = json_array_get(bounds, i);
        }
    }
}

static struct estimate ratio_of(const json_t *result, const char *member)
{
    return member_estimate(result, member, member_number(result, member));
}

static struct axis capacity_axis(const struct grid *grid)
{
    return axis_make(grid->unit == NUMBER_BYTES ? "Capacity" : "Capacity in objects", grid->unit,
                     true);
}

/* Describes capacity number `c`, for example as "a capacity of 3,211 objects". */
static struct number capacity_text(const struct grid *grid, size_t c)
{
    struct number text = {{0}};

    text_format(text.text, sizeof(text.text), "a capacity of %s%s",
                number_text(grid->capacities[c], grid->unit).text,
                grid->unit == NUMBER_BYTES ? ""
                : grid->capacities[c] == 1 ? " object"
                                           : " objects");
    return text;
}

/* Makes a chart of the ratio `member` over the capacities, with a line for each policy. The caller
 * frees the chart. Returns NULL if out of memory. */
static struct lines *curves_of(struct page *page, const struct grid *grid, const char *member,
                               const char *title)
{
    struct lines *chart =
        lines_make(page, capacity_axis(grid), axis_make(title, NUMBER_SHARE, false));

    for (size_t p = 0; chart != NULL && p < grid->n_policies; p++) {
        chart->least_is_best = true;
        lines_add(chart, grid->policies[p], svg_style_of(p));
        for (size_t c = 0; c < grid->n_capacities; c++) {
            lines_add_point(chart, grid->capacities[c], ratio_of(grid->cells[p][c], member));
        }
    }
    return chart;
}

static bool has_bound(const struct grid *grid)
{
    return grid->bounds[0] != NULL && grid->n_policies < LINES_MAX;
}

static void add_bound(struct lines *chart, const struct grid *grid)
{
    lines_add(chart, "belady", (struct svg_style){"hollow dash2", SVG_CIRCLE});
    chart->lines[chart->n - 1].bound = true;
    for (size_t c = 0; c < grid->n_capacities; c++) {
        lines_add_point(chart, grid->capacities[c], ratio_of(grid->bounds[c], "miss_ratio"));
    }
}

static void draw_by_capacity(struct page *page, const struct grid *grid, const struct lines *chart,
                             const char *subject, const char *explanation)
{
    char title[256];

    if (grid->n_capacities == 1) {
        text_format(title, sizeof(title), "%s at %s", subject, capacity_text(grid, 0).text);
    } else {
        text_format(title, sizeof(title), "%s", subject);
    }
    if (chart != NULL) {
        lines_figure(page, chart, title, explanation);
    }
}

/* Stores the miss ratio of each round in `values`. Returns the number of rounds, or 0 if any ratio
 * is unknown. */
static size_t rounds_of(const json_t *result, double values[STATISTICS_ROUNDS_MAX])
{
    const json_t *interval = json_object_get(json_object_get(result, "intervals"), "miss_ratio");
    const json_t *array = json_object_get(interval, "values");
    size_t n = json_array_size(array) <= STATISTICS_ROUNDS_MAX ? json_array_size(array) : 0;

    for (size_t i = 0; i < n; i++) {
        values[i] = member_value(json_array_get(array, i));
        if (isnan(values[i])) {
            return 0;
        }
    }
    return n;
}

/* Returns the relative change of the miss ratio from `baseline` to `result`. In a round all
 * policies have the same load, so the rounds are compared in pairs. */
static struct estimate change_of(const json_t *baseline, const json_t *result)
{
    double a[STATISTICS_ROUNDS_MAX], b[STATISTICS_ROUNDS_MAX];
    double base = ratio_of(baseline, "miss_ratio").mean, own = ratio_of(result, "miss_ratio").mean;
    size_t n = rounds_of(baseline, a);
    struct interval difference;

    if (!(base > 0)) {
        return estimate_exact(own == base ? 0 : NAN);
    }
    if (n < 2 || rounds_of(result, b) != n) {
        return estimate_exact(own / base - 1);
    }
    statistics_compare(a, n, b, n, true, &difference);
    return (struct estimate){difference.mean / base, difference.low / base, difference.high / base};
}

static void draw_changes(struct page *page, const struct grid *grid)
{
    size_t baseline = find_policy(grid, "lru") % grid->n_policies;
    char subject[128];

    text_format(subject, sizeof(subject), "Misses compared with %s",
                strlen(grid->policies[baseline]) <= 32 ? grid->policies[baseline]
                                                       : "the first policy");
    struct lines *chart =
        lines_make(page, capacity_axis(grid), axis_make(subject, NUMBER_CHANGE, false));
    for (size_t p = 0; chart != NULL && p < grid->n_policies; p++) {
        chart->least_is_best = true;
        lines_add(chart, grid->policies[p], svg_style_of(p));
        for (size_t c = 0; c < grid->n_capacities; c++) {
            lines_add_point(chart, grid->capacities[c],
                            change_of(grid->cells[baseline][c], grid->cells[p][c]));
        }
    }
    draw_by_capacity(
        page, grid, chart, subject,
        "This view separates policies that lie close together. At −10\u00a0% a policy has "
        "a tenth fewer misses.");
    free(chart);
}

/* Draws how each policy's miss ratio develops during the trace, at the middle capacity. */
static void draw_course(struct page *page, const struct grid *grid)
{
    const json_t *parts = json_object_get(grid->root, "parts");
    size_t n = json_array_size(parts), c = grid->n_capacities / 2;
    bool timed = strcmp(member_text(grid->root, "parts_unit"), "seconds") == 0;
    bool hours = timed && member_value(json_array_get(parts, n - 1)) >= 3 * SECONDS_IN_HOUR;
    struct axis x = hours   ? axis_make("Hours of the trace", NUMBER_PLAIN, false)
                    : timed ? axis_make("Time of the trace", NUMBER_SECONDS, false)
                            : axis_make("Requests so far", NUMBER_COUNT, false);
    char explanation[320];

    x.tight = true;
    struct lines *chart = lines_make(page, x, axis_make("Miss ratio", NUMBER_SHARE, false));
    if (chart == NULL) {
        return;
    }
    for (size_t p = 0; p < grid->n_policies; p++) {
        const json_t *ratios = json_object_get(grid->cells[p][c], "miss_ratio_by_part");
        lines_add(chart, grid->policies[p], svg_style_of(p));
        for (size_t i = 0; i < n; i++) {
            lines_add_point(chart,
                            member_value(json_array_get(parts, i)) / (hours ? SECONDS_IN_HOUR : 1),
                            estimate_exact(member_value(json_array_get(ratios, i))));
        }
    }
    axis_include(&chart->x, 0);
    text_format(explanation, sizeof(explanation),
                "At %s. Each point covers the requests since the point before it. %s",
                capacity_text(grid, c).text,
                member_number(grid->root, "warmup_requests") > 0 ? "The warm-up is left out."
                                                                 : "The cache begins empty.");
    lines_figure(page, chart, "Miss ratio over the course of the trace", explanation);
    free(chart);
}

static bool sizes_differ(const struct grid *grid)
{
    for (size_t p = 0; p < grid->n_policies; p++) {
        for (size_t c = 0; c < grid->n_capacities; c++) {
            const json_t *result = grid->cells[p][c];
            if (fabs(member_number(result, "miss_ratio") -
                     member_number(result, "byte_miss_ratio")) > 1e-8) {
                return true;
            }
        }
    }
    return false;
}

static void write_facts(struct page *page, const json_t *root)
{
    double sample = member_number(root, "sample_share"), requests = member_number(root, "requests");

    html_facts_begin(page);
    html_fact(page, "Format", member_text(root, "trace_format"));
    member_fact(page, isnan(requests) ? "Accesses" : "Requests", root,
                isnan(requests) ? "accesses" : "requests", NUMBER_COUNT);
    if (member_number(root, "reads") != requests) {
        member_fact(page, "Reads", root, "reads", NUMBER_COUNT);
        member_fact(page, "Writes", root, "writes", NUMBER_COUNT);
        member_fact(page, "Deletions", root, "deletes", NUMBER_COUNT);
    }
    member_fact(page, "Keys", root, "keys", NUMBER_COUNT);
    member_fact(page, "Distinct data", root, "unique_bytes", NUMBER_BYTES);
    member_fact(page, "Duration", root, "seconds", NUMBER_SECONDS);
    html_fact(page, "Sample", number_text(sample < 1 ? sample : NAN, NUMBER_SHARE).text);
    html_facts_end(page);
}

static void write_all_results(struct page *page, const struct grid *grid)
{
    const json_t *results = json_object_get(grid->root, "results");
    struct table table = table_begin(page, "All results", true);

    table_text_column(&table, "Policy");
    table_column(&table, "Capacity", grid->unit);
    table_column(&table, "Share of all", NUMBER_SHARE);
    table_column(&table, "Misses", NUMBER_COUNT);
    table_column(&table, "Miss ratio", NUMBER_SHARE);
    table_column(&table, "Missed data", NUMBER_BYTES);
    table_column(&table, "Byte miss ratio", NUMBER_SHARE);
    table_column(&table, "Expired", NUMBER_COUNT);
    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i);
        table_row(&table);
        table_text(&table, member_text(result, "policy"));
        table_number(&table, member_number(result, "capacity"), grid->unit);
        table_number(&table, member_number(result, "share"), NUMBER_SHARE);
        table_number(&table, member_number(result, "misses"), NUMBER_COUNT);
        table_estimate(&table, ratio_of(result, "miss_ratio"), NUMBER_SHARE, false);
        table_number(&table, member_number(result, "missed_bytes"), NUMBER_BYTES);
        table_estimate(&table, ratio_of(result, "byte_miss_ratio"), NUMBER_SHARE, false);
        table_number(&table, member_number(result, "expired"), NUMBER_COUNT);
    }
    table_end(&table);
}

static void write_grid(struct page *page, const struct grid *grid)
{
    struct lines *objects = curves_of(page, grid, "miss_ratio", "Miss ratio");
    struct lines *bytes = NULL;

    if (sizes_differ(grid)) {
        bytes = curves_of(page, grid, "byte_miss_ratio", "Byte miss ratio");
    }
    bool sized = grid->unit != NUMBER_BYTES &&
                 member_number(grid->root, "unique_bytes") > member_number(grid->root, "keys");
    char explanation[320];

    if (objects != NULL && has_bound(grid)) {
        add_bound(objects, grid);
    }
    text_format(
        explanation, sizeof(explanation),
        "The share of accesses that do not find their key in the cache. Lower is better.%s%s",
        has_bound(grid) ? " belady knows the future: no policy gets below it." : "",
        sized ? " For capacities in bytes, simulate with --by bytes." : "");
    draw_by_capacity(page, grid, objects, "Miss ratio by objects", explanation);
    if (grid->n_policies > 1) {
        draw_changes(page, grid);
    }
    draw_by_capacity(page, grid, bytes, "Miss ratio by bytes",
                     "Each access counts with the size of its object. This ratio decides the "
                     "traffic to the slower store.");
    draw_course(page, grid);
    html_element(page, "h2", "Tables");
    if (objects != NULL &&
        (grid->n_policies <= LINES_COLUMNS_MAX || grid->n_capacities <= LINES_COLUMNS_MAX)) {
        lines_table(page, objects,
                    grid->n_policies > 1
                        ? "Miss ratio, with the best policy at each capacity in bold"
                        : "Miss ratio");
    }
    write_all_results(page, grid);
    free(objects);
    free(bytes);
}

void page_of_simulate(struct page *page, const json_t *results)
{
    struct grid *grid = html_allocate(page, 1, sizeof(*grid));

    if (grid == NULL) {
        return;
    }
    grid->root = results;
    grid->unit = strcmp(member_text(results, "unit"), "bytes") == 0 ? NUMBER_BYTES : NUMBER_COUNT;
    read_grid(grid);
    write_facts(page, results);
    if (grid->incomplete) {
        html_remark(page, "The figures show the first 32 policies and 64 capacities. The table of "
                          "all results has the others.");
    }
    if (grid->n_policies > 0) {
        write_grid(page, grid);
    } else {
        html_remark(page, "The results have no miss ratios.");
    }
    free(grid);
}
