/* Judges whether the answer to a history query is complete, and combines the answers of several
 * members.
 *
 * Each operation is a REPLICA_HISTORY or a REPLICA_CHANGES. If its status is not 0, it has no
 * answer yet. The functions allocate memory, but do no I/O.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_ANSWERS_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_ANSWERS_H

#include "cluster/replica/operation.h"

/* Whether the answer is complete, so that no other member's history can add to it. */
bool history_answer_is_complete(const struct replica_operation *operation);

enum history_promise {
    HISTORY_PROMISE_NONE,
    /* The member's history may add to the answer: old versions of rarely changed keys, or data from
     * before a gap. */
    HISTORY_PROMISE_MAYBE,
    HISTORY_PROMISE_SURE,
};
/* Tells whether a member can improve an incomplete answer, if its history has all changes from the
 * revision `oldest` on. */
enum history_promise history_answer_promise(const struct replica_operation *operation,
                                            uint64_t oldest);

/* Improves the incomplete answer in `operation` with `other`, which answers the same query.
 * Afterwards `other` may only be freed. */
void history_answers_join(struct replica_operation *operation, struct replica_operation *other);
/* Corrects an answer which says that the requested changes are gone. If the history of a member
 * that was not asked reaches back further, to `oldest`, the answer then names that revision as the
 * oldest available one.
 *
 * An answer that names a revision after `own_oldest`, the start of this node's history, stays
 * unchanged. In that case the changes were erased on purpose, on all members.
 */
void history_answer_widen(struct replica_operation *operation, uint64_t own_oldest,
                          uint64_t oldest);

#endif
