/* Writes the HTML report of `tierbench run` from its JSON results. */
#include "tierbench/page/command/command.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/command/measured.h"
#include "tierbench/page/command/splits.h"
#include "tierbench/page/command/timeline.h"
#include "tierbench/page/member.h"

#include <math.h>
#include <stdlib.h>

#define CALLS 4

static void write_facts(struct page *page, const json_t *results, const json_t *const *policies,
                        size_t n)
{
    const json_t *prices = json_object_get(results, "prices");
    char text[192];

    html_facts_begin(page);
    html_fact(page, "Policy", n == 1 ? member_text(policies[0], "policy") : "");
    member_fact(page, "Threads", results, "threads", NUMBER_COUNT);
    member_fact(page, "Hot tier", results, "hot_bytes_max", NUMBER_BYTES);
    member_fact(page, "Warm tier", results, "warm_bytes_aim", NUMBER_BYTES);
    html_fact(page, "Cold tier", member_text(results, "cold"));
    member_fact(page, "Target", results, "target_us", NUMBER_MICROSECONDS);
    if (json_is_object(prices)) {
        text_format(text, sizeof(text), "memory %g, SSD %g, disk %g",
                    json_number_value(json_object_get(prices, "memory")),
                    json_number_value(json_object_get(prices, "ssd")),
                    json_number_value(json_object_get(prices, "hdd")));
        html_fact(page, "Prices per GB and month", text);
    }
    html_facts_end(page);
}

static void draw_latencies(struct page *page, const json_t *const *policies, size_t n)
{
    static const char *const members[CALLS] = {"hot", "warm", "cold", "write"};
    static const char *const names[CALLS] = {"Hot reads", "Warm reads", "Cold reads", "Writes"};
    static const char *const classes[CALLS] = {"hot", "warm", "cold", "colour0"};
    struct measured_latency latencies[CALLS * LINES_MAX];

    for (size_t call = 0; call < CALLS; call++) {
        for (size_t p = 0; p < n; p++) {
            latencies[call * n + p] = (struct measured_latency){
                n > 1 ? names[call] : NULL,
                n > 1 ? member_text(policies[p], "policy") : names[call], classes[call],
                json_object_get(policies[p], members[call])};
        }
    }
    measured_latencies(page, latencies, CALLS * n, "Latency by tier");
}

static void draw_curves(struct page *page, const json_t *const *policies, size_t n)
{
    struct lines *chart = lines_make(page, axis_make("Memory of the hot tier", NUMBER_BYTES, true),
                                     axis_make("Miss ratio", NUMBER_SHARE, false));

    if (chart == NULL) {
        return;
    }
    for (size_t p = 0; p < n; p++) {
        const json_t *curve = json_object_get(policies[p], "curve");
        if (json_array_size(curve) > 0) {
            lines_add(chart, member_text(policies[p], "policy"), svg_style_of(p));
        }
        for (size_t i = 0; i < json_array_size(curve); i++) {
            const json_t *point = json_array_get(curve, i);
            double bytes = member_number(point, "bytes");
            /* A size of 0 becomes NAN, because a logarithmic axis cannot show 0. */
            lines_add_point(chart, bytes > 0 ? bytes : NAN,
                            estimate_exact(member_number(point, "miss_ratio")));
        }
    }
    lines_figure(page, chart, "Miss ratio with other sizes of memory",
                 "Simulated with the same load. A miss is a read that the warm or the cold tier "
                 "must answer.");
    free(chart);
}

void page_of_run(struct page *page, const json_t *results)
{
    const json_t *array = json_object_get(results, "policies");
    const json_t *policies[LINES_MAX];
    size_t n = 0;

    for (; n < json_array_size(array) && n < LINES_MAX; n++) {
        policies[n] = json_array_get(array, n);
    }
    write_facts(page, results, policies, n);
    if (n == 0) {
        html_remark(page, "The results have no policy.");
        return;
    }
    if (n < json_array_size(array)) {
        html_remark(page, "The page shows the first 32 policies.");
    }
    measured_comparison(page, policies, n);
    timeline_figure(page, policies, n, TIMELINE_SHARES);
    timeline_figure(page, policies, n, TIMELINE_BYTES);
    draw_latencies(page, policies, n);
    draw_curves(page, policies, n);
    splits_figure(page, policies, n);
    measured_tables(page, policies, n);
}
