/* Encodes and decodes the requests and answers by which members exchange copies of damaged values.
 * message.h has the format. */
#include "cluster/replica/repair/message.h"

void repair_question_code(struct coder *coder, void *subject)
{
    struct repair_question *question = subject;
    struct tiers_damaged *value = &question->value;
    CODER_FIELD(coder, value->digest, 8);
    CODER_FIELD(coder, value->revision, 8);
    value->value_len = coder_size(coder, value->value_len, TIERS_VALUE_BYTES_MAX, 4);
    CODER_FIELD(coder, question->offset, 4);
    question->part_bytes_max =
        coder_size(coder, question->part_bytes_max, REPAIR_PART_BYTES_MAX, 4);
    value->space = (enum tiers_space)coder_size(coder, value->space, TIERS_SPACE_SYSTEM, 2);
    coder_string_within(coder, value->key, &value->key_len, sizeof(value->key), 2);
    coder_require(coder, value->key_len > 0 && question->part_bytes_max > 0 &&
                             (question->offset == 0 || question->offset < value->value_len));
}

void repair_answer_code(struct coder *coder, void *subject)
{
    struct repair_answer *answer = subject;
    CODER_FIELD(coder, answer->applied_index, 8);
    answer->verdict =
        (enum repair_verdict)coder_size(coder, answer->verdict, REPAIR_VERDICTS_N - 1, 4);
    CODER_FIELD(coder, answer->offset, 4);
    answer->part = coder_string(coder, answer->part, &answer->part_bytes, REPAIR_PART_BYTES_MAX, 4);
}
