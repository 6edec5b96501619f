/* Reads members of the results. Any member may be missing or of another type, and `object` may be
 * NULL: the results may come from a file. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_MEMBER_H
#define TIERKV_BENCH_TIERBENCH_PAGE_MEMBER_H

#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

#include <jansson.h>

/* Returns a borrowed text; an empty one if there is none. */
const char *member_text(const json_t *object, const char *name);

/* Returns NAN if `value` is no number, or so large that sums of it may overflow. */
double member_value(const json_t *value);

double member_number(const json_t *object, const char *name);

/* Reads {"mean", "low", "high"}. */
struct estimate member_interval(const json_t *interval);

/* Returns the interval object.intervals.name, or else `fallback` without an interval. */
struct estimate member_estimate(const json_t *object, const char *name, double fallback);

/* Writes a number with html_fact(), if it is known. */
void member_fact(struct page *page, const char *term, const json_t *object, const char *name,
                 enum number_unit unit);

#endif
