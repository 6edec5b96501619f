/* A question to another member's history and its answer either are refused, or encode to the same bytes again.
 * The first byte is the size of the question, and the answer follows it, without its checksum. An answer is also
 * joined with itself. */
#include "base/bytes.h"
#include "cluster/replica/history/answers.h"
#include "cluster/replica/history/codec.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* NULL: it is refused. */
static struct replica_operation *decode(const uint8_t *data, size_t size)
{
    const size_t question_bytes = data[0], body_bytes = size - 1 - question_bytes;
    const size_t answer_bytes = body_bytes + 8;
    uint8_t *answer = malloc(answer_bytes);
    memcpy(answer, data + 1 + question_bytes, body_bytes);
    bytes_little_endian_put(answer + body_bytes, XXH3_64bits(answer, body_bytes), 8);
    struct history_moment moment;
    struct replica_operation *operation =
        history_question_decode(data + 1, question_bytes, &moment);
    if (operation == NULL || !history_answer_decode(answer, answer_bytes, moment, operation)) {
        replica_operation_free(operation);
        free(answer);
        return NULL;
    }
    size_t n = 0;
    unsigned char *again = history_answer_encode(operation, &n);
    assert(again != NULL && n == answer_bytes && memcmp(again, answer, n) == 0);
    free(again);
    free(answer);
    const struct history_changes *changes =
        operation->type == REPLICA_CHANGES ? operation->changes : NULL;
    if (changes != NULL && changes->is_cut) { /* The asker goes on behind its last key */
        assert(changes->is_by_key && changes->n > 0 && changes->n <= changes->keys_max);
    }
    return operation;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct replica_operation *one = size > 0 && data[0] < size ? decode(data, size) : NULL;
    struct replica_operation *other = one != NULL ? decode(data, size) : NULL;
    if (other != NULL && one->type != REPLICA_HISTORY_COPY && !history_answer_is_complete(one)) {
        history_answers_join(one, other);
    }
    replica_operation_free(one);
    replica_operation_free(other);
    return 0;
}
