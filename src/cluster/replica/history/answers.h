/* Whether an answer of a history is complete, and what the answers of several members say together.
 *
 * Each operation is a REPLICA_HISTORY or a REPLICA_CHANGES. If its status is not 0, it has no answer yet. Pure, apart
 * from memory. */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_ANSWERS_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_ANSWERS_H

#include "cluster/replica/operation.h"

/* Whether no other history can know more. */
bool history_answer_is_complete(const struct replica_operation *operation);

enum history_promise {
    HISTORY_PROMISE_NONE,
    HISTORY_PROMISE_MAYBE, /* Among its quiet keys, or before a gap */
    HISTORY_PROMISE_SURE,
};
/* What a history with this `oldest` can add to an incomplete answer. */
enum history_promise history_answer_promise(const struct replica_operation *operation,
                                            uint64_t oldest);

/* Makes the incomplete answer the best of both. `other` answers the same question, and may then only be freed. */
void history_answers_join(struct replica_operation *operation, struct replica_operation *other);
/* A history with this `oldest` was not asked. If the answer is a refusal, it names the earlier revision. But a
 * refusal beyond `own_oldest` has a cause that all members share: an erasure. */
void history_answer_widen(struct replica_operation *operation, uint64_t own_oldest,
                          uint64_t oldest);

#endif
