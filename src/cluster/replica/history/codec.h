/* The wire format of queries ("questions") to the history of another member, and of its answers.
 *
 * Both begin with a format version. The fields of the operation follow, in the order of codec.c.
 * Numbers are varints, and each string follows its size. The decoders validate all input. The
 * functions allocate memory, but do no I/O.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_CODEC_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_CODEC_H

#include "cluster/replica/operation.h"

/* The last log index and revision that the asking node has applied. The answer must reflect the log
 * up to the entry `index`, and has no change after `revision`. */
struct history_moment {
    uint64_t index, revision;
};

/* These two encode the question or the answer of an operation: a REPLICA_HISTORY, a
 * REPLICA_CHANGES, or a REPLICA_HISTORY_COPY that requests the next piece of a member's history.
 * They do not change the operation. The caller frees the result, which is NULL if out of memory. An
 * answer ends with its checksum. */
unsigned char *history_question_encode(struct replica_operation *operation,
                                       struct history_moment moment, size_t *ret_bytes);
unsigned char *history_answer_encode(struct replica_operation *operation, size_t *ret_bytes);

/* Decodes a question into a new operation. Returns NULL if the bytes are malformed, or if out of
 * memory. */
struct replica_operation *history_question_decode(const void *bytes, size_t n,
                                                  struct history_moment *ret_moment);
/* Decodes an answer into the results of an operation from history_question_decode. Returns false if
 * the bytes are malformed or do not answer that question, or if out of memory. The operation may
 * then only be freed. */
bool history_answer_decode(const void *bytes, size_t n, struct history_moment moment,
                           struct replica_operation *operation);

#endif
