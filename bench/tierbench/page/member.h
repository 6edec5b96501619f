/* Reads members of tierbench's JSON results. Any member may be missing or have the wrong type, and
 * `object` may be NULL, because the results may come from a file. An estimate is a mean with its
 * confidence interval. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_MEMBER_H
#define TIERKV_BENCH_TIERBENCH_PAGE_MEMBER_H

#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

#include <jansson.h>

/* Returns a string member, borrowed from `object`, or "" if there is none. */
const char *member_text(const json_t *object, const char *name);

/* Converts a JSON number. Returns NAN if `value` is not a number, or so large that sums may
 * overflow. */
double member_value(const json_t *value);

double member_number(const json_t *object, const char *name);

/* Converts a JSON object {"mean", "low", "high"} to an estimate. */
struct estimate member_interval(const json_t *interval);

/* Returns the mean and confidence interval stored at object["intervals"][name]. If that member is
 * missing, returns `fallback` as the mean, without an interval. */
struct estimate member_estimate(const json_t *object, const char *name, double fallback);

/* Writes `term` and the numeric member `name` into an open <dl>. Writes nothing if the member is
 * missing or invalid. */
void member_fact(struct page *page, const char *term, const json_t *object, const char *name,
                 enum number_unit unit);

#endif
