/* Consul's ?filter= as the condition of a query. No I/O; one thread at a time.
 *
 * One pass through the catalog has FILTER_STEPS_MAX steps. A step is a comparison, an item of a regular expression, or
 * some bytes of text. A filter that runs out of steps matches nothing more, and its request must fail. */
#ifndef TIERKV_API_CONSUL_NAMING_FILTER_H
#define TIERKV_API_CONSUL_NAMING_FILTER_H

#include "api/consul/naming/form.h"
#include "api/consul/naming/render.h"

#define FILTER_STEPS_MAX 4000000

/* Lives in the form's pool, and borrows `datacenter`. NULL: the text is empty, such answers have no filter, or the
 * form has failed. */
struct naming_condition *filter_new(struct form *form, h2o_iovec_t text, enum render_shape shape,
                                    const char *datacenter);

/* In both, `condition` may be NULL. */

/* Call it after each pass. False: the filter is exhausted. */
bool filter_pass_end(struct naming_condition *condition);
/* Whether any pass ran out of steps. */
bool filter_is_exhausted(const struct naming_condition *condition);

#endif
