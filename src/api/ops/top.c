/* Serves GET /tiers/top: lists the most read keys or prefixes, with their reads per second by tier.
 */
#include "api/ops/top.h"

#include "base/base64.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "core/monitor/top.h"
#include "core/watch/ranges.h"
#include "front/loop/caller.h"

#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 50

/* Whether the caller may see this entry of the list. The read counts of a prefix reveal something
 * about all its keys, so the caller needs the right `read` on all of them. */
static bool is_readable(struct loop *loop, const struct caller *caller, const struct top_row *row)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct grants_scope scope = grants_scope_key(row->name, row->name_len);

    if (row->is_prefix) {
        const size_t end_len = range_prefix_end(row->name, row->name_len, end);
        scope = grants_scope_keys(row->name, row->name_len, end, end_len);
    }
    return caller_has(loop, caller, GRANTS_RIGHT_READ, scope);
}

static json_t *row_json(const struct top_row *row, double seconds)
{
    char base64[BASE64_BYTES(TIERS_LONG_KEY_BYTES_MAX)];
    const bool is_text = utf8_prefix(row->name, row->name_len) == row->name_len;
    json_t *name;

    if (is_text) {
        name = json_stringn(row->name, row->name_len);
    } else {
        name = json_stringn(base64, base64_encode(base64, row->name, row->name_len));
    }
    return json_pack("{so sf sf sf sf}", is_text ? "key" : "key_base64", name, "reads",
                     (double)row->reads / seconds, "hot",
                     (double)row->reads_by_tier[TIERS_TIER_HOT] / seconds, "warm",
                     (double)row->reads_by_tier[TIERS_TIER_WARM] / seconds, "cold",
                     (double)row->reads_by_tier[TIERS_TIER_COLD] / seconds);
}

static json_t *top_json(struct loop *loop, const struct caller *caller, enum top_by by)
{
    struct top_list *list = top_list(by);

    if (list == NULL) {
        return NULL;
    }
    const double seconds = (double)(clock_now_ms() - list->since_ms + 1) / 1000;
    json_t *rows = json_array();
    for (size_t i = 0; i < list->n && json_array_size(rows) < ROWS_MAX; i++) {
        if (is_readable(loop, caller, &list->rows[i])) {
            json_array_append_new(rows, row_json(&list->rows[i], seconds));
        }
    }
    free(list);
    return json_pack("{sf so}", "seconds", seconds, "top", rows);
}

void top_report(struct report *report)
{
    static const struct parameter known[] = {{"by", PARAMETER_TEXT, 0, 1, 64, NULL}};
    static const struct parameter_list parameters = {"by and node", known, 1};
    struct parameter_text by = {strlen("key"), "key"};

    if (!report_query_read(report, &parameters, &by, sizeof(by), NULL)) {
        return;
    }
    const bool by_prefix = h2o_memis(by.bytes, by.n, H2O_STRLIT("prefix"));
    if (!by_prefix && !h2o_memis(by.bytes, by.n, H2O_STRLIT("key"))) {
        report_error(report, 400, "invalid_query", "by must be key or prefix");
        return;
    }
    report_object(report,
                  top_json(report->loop, report->caller, by_prefix ? TOP_BY_PREFIX : TOP_BY_KEY),
                  JSON_COMPACT | JSON_REAL_PRECISION(6));
}
