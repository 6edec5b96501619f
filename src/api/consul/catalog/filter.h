/* Turns Consul's ?filter= into a condition for a catalog query. Does no I/O. Only one thread may
 * use a filter at a time.
 *
 * Each pass through the catalog has a budget of FILTER_STEPS_MAX steps. A step is a comparison, an
 * item of a regular expression, or a few bytes of text. A filter that runs out of steps matches
 * nothing more, and its request must fail.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_FILTER_H
#define TIERKV_API_CONSUL_CATALOG_FILTER_H

#include "api/consul/catalog/builder.h"
#include "api/consul/catalog/render.h"

#define FILTER_STEPS_MAX 4000000

/* Parses `text` into a condition, which lives in builder->pool and borrows `datacenter`. Returns
 * NULL if the text is empty, if this kind of response (`shape`) supports no filter, or after
 * recording an error in `builder`. */
struct catalog_condition *filter_new(struct builder *builder, h2o_iovec_t text,
                                     enum render_shape shape, const char *datacenter);

/* The next functions accept a NULL `condition`. */

/* Estimates the memory of the filter. */
size_t filter_bytes(const struct catalog_condition *condition);
/* Refills the budget of steps. Call it after each pass through the catalog. Returns false, and
 * refills nothing, if the filter has run out of steps. */
bool filter_pass_end(struct catalog_condition *condition);
/* Whether any pass ran out of steps. */
bool filter_is_exhausted(const struct catalog_condition *condition);

#endif
