/* A question for a member's copy of a value, and an answer, are either refused, or encode to the same bytes again.
 * What is taken lies within the value and the frame. */
#include "cluster/replica/repair/message.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_taken(coder_function code, void *subject, const uint8_t *data, size_t size)
{
    if (!coder_read(code, subject, data, size)) {
        return false;
    }
    const size_t n = coder_measure(code, subject);
    unsigned char *again = calloc(1, n);
    assert(again != NULL && n <= size);
    coder_write(code, subject, again, n);
    assert(memcmp(again, data, n) == 0);
    free(again);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct repair_question question = {0};
    if (is_taken(repair_question_code, &question, data, size)) {
        assert(question.offset <= question.value.value_len && question.part_bytes_max > 0);
    }
    (void)is_taken(repair_answer_code, &(struct repair_answer){0}, data, size);
    return 0;
}
