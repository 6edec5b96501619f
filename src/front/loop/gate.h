/* Every client's write passes here on its way to the replica. It is proposed only if its values keep the rules of form.
 * Runs on the loop's thread; form_checker.h does the work.
 *
 * - The writes of one connection reach the replica in their order, also if only some must wait for a check.
 * - A write whose request has ended meanwhile is dropped.
 * - A refused write with a client's id may repeat one that was carried out. It then gets that result.
 * - A dry run is never proposed. If the rules accept its changes, a write of its guards alone takes its place. */
#ifndef TIERKV_FRONT_LOOP_GATE_H
#define TIERKV_FRONT_LOOP_GATE_H

#include "front/loop/request.h"

/* For a write that has its id and its signature. 0: the gate has taken it over, and the request is to be held until a
 * result returns. Otherwise a REPLICA_ code. */
int gate_submit(struct request *request, struct replica_operation *operation);
/* For a write that has come to the loop's inbox while its request has a `passage`. True: the operation has the write's
 * result. False: the gate has taken it over. */
bool gate_returned(struct request *request, struct replica_operation *operation);

/* Whether a rule may refuse writes. */
bool gate_has_rules(struct loop *loop);
/* The length of a byte-order mark that a rule would refuse, or 0. A write that is made of a stored value drops it. */
size_t gate_mark_bytes(struct loop *loop, const void *key, size_t key_len, const void *value,
                       size_t n);
/* When all operations have returned. */
void gate_free(struct loop *loop);

#endif
