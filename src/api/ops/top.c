/* Serves GET /tiers/top: lists the keys or prefixes with the most reads, reads of absent keys, and
 * writes per second. */
#include "api/ops/top.h"

#include "base/clock.h"
#include "core/monitor/top.h"
#include "core/watch/ranges.h"
#include "front/loop/caller.h"
#include "security/bytes_json.h"

#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 50

/* Whether the caller may see this entry of the list. The counts of a prefix reveal something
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

static json_t *row_json(enum top_load load, const struct top_row *row, double seconds)
{
    json_t *object = json_object();

    bytes_json_set(object, "key", row->name, row->name_len);
    json_object_set_new(object, load == TOP_WRITES ? "writes" : "reads",
                        json_real((double)row->count / seconds));
    if (load == TOP_READS) {
        json_object_update_new(
            object,
            json_pack("{sf sf sf}", "hot", (double)row->count_by_tier[TIERS_TIER_HOT] / seconds,
                      "warm", (double)row->count_by_tier[TIERS_TIER_WARM] / seconds, "cold",
                      (double)row->count_by_tier[TIERS_TIER_COLD] / seconds));
    }
    return object;
}

static void unreadable_drop(const struct report *report, struct top_list *list)
{
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        if (is_readable(report->loop, report->caller, &list->rows[i])) {
            list->rows[n++] = list->rows[i];
        }
    }
    list->n = n;
}

/* Divides ROWS_MAX evenly among the depths of the list's rows. Otherwise the subfolders of one busy
 * folder could crowd out all its neighbours. `places` must be zeros. */
static void places_divide(const struct top_list *list, size_t places[TOP_DEPTH_MAX + 1])
{
    size_t wanted[TOP_DEPTH_MAX + 1] = {0};

    for (size_t i = 0; i < list->n; i++) {
        wanted[list->rows[i].depth]++;
    }
    size_t n_left = list->n < ROWS_MAX ? list->n : ROWS_MAX;
    for (size_t depth = 0; n_left > 0; depth = (depth + 1) % (TOP_DEPTH_MAX + 1)) {
        if (places[depth] < wanted[depth]) {
            places[depth]++;
            n_left--;
        }
    }
}

/* Returns the rows of one load, and sets *ret_seconds to the time that they cover. Returns NULL if
 * out of memory. */
static json_t *rows_json(const struct report *report, enum top_load load, enum top_by by,
                         double *ret_seconds)
{
    struct top_list *list = top_list(load, by);
    size_t places[TOP_DEPTH_MAX + 1] = {0};

    if (list == NULL) {
        return NULL;
    }
    *ret_seconds = (double)(clock_now_ms() - list->since_ms + 1) / 1000;
    unreadable_drop(report, list);
    places_divide(list, places);
    json_t *rows = json_array();
    for (const struct top_row *row = list->rows; row < list->rows + list->n; row++) {
        if (places[row->depth] > 0) {
            places[row->depth]--;
            json_array_append_new(rows, row_json(load, row, *ret_seconds));
        }
    }
    free(list);
    return rows;
}

static json_t *top_json(const struct report *report, enum top_by by)
{
    double seconds = 0;
    json_t *reads = rows_json(report, TOP_READS, by, &seconds);
    json_t *absent = rows_json(report, TOP_ABSENT_READS, by, &seconds);
    json_t *writes = rows_json(report, TOP_WRITES, by, &seconds);

    return json_pack("{sf so so so}", "seconds", seconds, "top", reads, "absent", absent, "writes",
                     writes);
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
    report_object(report, top_json(report, by_prefix ? TOP_BY_PREFIX : TOP_BY_KEY),
                  JSON_COMPACT | JSON_REAL_PRECISION(6));
}
