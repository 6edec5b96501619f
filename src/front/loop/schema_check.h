/* Requests that wait while the schema of a new rule is compiled. Patterns can take seconds, so a thread does that. It
 * starts with the loop's first schema. The requests have the timeout of all. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_SCHEMA_CHECK_H
#define TIERKV_FRONT_LOOP_SCHEMA_CHECK_H

#include "base/form/form.h"
#include "front/loop/request.h"

/* Called later, unless the request no longer waits. As of form_schema_new(). */
typedef void (*schema_check_done)(struct request *request, enum form_result result,
                                  const struct form_fault *fault);

/* Copies the schema. False: too many wait, or there is no memory or thread. */
bool schema_check_begin(struct request *request, const char *schema, schema_check_done done);

/* For the loop: at the end of its thread, and when no request waits any more. */
void schema_checks_close(struct loop *loop);
void schema_checks_free(struct loop *loop);

#endif
