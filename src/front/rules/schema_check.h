/* Validates the schema of a new rule while its request waits.
 *
 * Compiling a schema's patterns can take seconds, so a worker thread does it. Each loop starts its
 * worker on first use. The usual request timeout applies. Call these functions on the loop's
 * thread.
 *
 * A schema is refused beyond a limit of processor time. A team's limit is short, since its schema
 * holds up those of other teams.
 */
#ifndef TIERKV_FRONT_RULES_SCHEMA_CHECK_H
#define TIERKV_FRONT_RULES_SCHEMA_CHECK_H

#include "document/schema/document.h"
#include "front/loop/request.h"
#include "state/rules/rules.h"

/* Completion callback, with the results of document_schema_new(). It is called later, unless the
 * request has ended by then. */
typedef void (*schema_check_done)(struct request *request, enum document_result result,
                                  const struct document_fault *fault);

/* Queues a copy of the schema for compilation. Returns false if the queue, or the part of it that
 * `team` may use, is full, or if memory or the thread cannot be allocated. */
bool schema_check_begin(struct request *request, const char *schema, const struct rule_team *team,
                        schema_check_done done);

#endif
