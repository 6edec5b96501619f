/* The gate checks every client write on its way to the replica. A write is proposed only if its
 * values have the format and schema that the rules demand. The gate runs on the loop's thread, and
 * uses rule_checker.h for the checks.
 *
 * - The writes of one connection reach the replica in order, even if only some must wait for a
 *   check.
 * - A write is dropped if its request ends while it waits.
 * - A refused write with a client's request id may be the retry of a write that was applied. It
 *   then gets the earlier result.
 * - A dry run is never proposed. If the rules accept its changes, a write with only its conditions
 *   is proposed instead.
 */
#ifndef TIERKV_FRONT_RULES_WRITE_GATE_H
#define TIERKV_FRONT_RULES_WRITE_GATE_H

#include "front/loop/request.h"

/* Submits a write, to which the request id and the caller's name have already been added. Returns 0
 * if the gate has taken ownership; the request must then stay alive until the result returns.
 * Otherwise returns a REPLICA_ code. */
int write_gate_submit(struct request *request, struct replica_operation *operation);
/* Handles a write that arrives in the loop's inbox while request->passage is set. Returns true if
 * the operation holds the final result, or false if the gate has taken ownership of it again. */
bool write_gate_returned(struct request *request, struct replica_operation *operation);
/* Returns whether the request's write waits for its own check, or for that of an earlier write. */
bool write_gate_holds(const struct request *request);
/* Call this when a request ends without its result. If the gate holds its write, this stops the
 * check, and gives request->outcome_known the value that it had before the write. */
void write_gate_withdraw(struct request *request);

/* Returns whether any rule exists that can refuse a write: a format, a schema or a quota. */
bool write_gate_has_rules(struct loop *loop);
/* Returns the length of the byte-order mark at the start of `value` if a format rule applies to the
 * key, and otherwise 0. A write that is derived from a stored value strips these bytes, because the
 * rule would refuse them. */
size_t write_gate_mark_bytes(struct loop *loop, const void *key, size_t key_len, const void *value,
                             size_t n);

#endif
