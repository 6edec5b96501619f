/* Encodes and decodes the requests and answers by which members exchange copies of damaged values.
 * message.h has the format. */
#include "cluster/replica/repair/message.h"

#include "base/bytes.h"

#define QUESTION_HEAD_BYTES 32
#define ANSWER_HEAD_BYTES   20

size_t repair_question_bytes(const struct repair_question *question)
{
    return QUESTION_HEAD_BYTES + question->value.key_len;
}

void repair_question_encode(const struct repair_question *question, void *frame)
{
    const struct tiers_damaged *value = &question->value;
    struct bytes_writer writer = bytes_writer_of(frame, repair_question_bytes(question));
    bytes_put(&writer, value->digest, 8);
    bytes_put(&writer, value->revision, 8);
    bytes_put(&writer, value->value_len, 4);
    bytes_put(&writer, question->offset, 4);
    bytes_put(&writer, question->part_bytes_max, 4);
    bytes_put(&writer, value->space, 2);
    bytes_put(&writer, value->key_len, 2);
    bytes_put_string(&writer, value->key, value->key_len);
}

bool repair_question_decode(const void *frame, size_t bytes, struct repair_question *ret_question)
{
    struct tiers_damaged *value = &ret_question->value;
    struct bytes_reader reader = bytes_reader_of(frame, bytes);
    value->digest = bytes_get(&reader, 8);
    value->revision = bytes_get(&reader, 8);
    value->value_len = (uint32_t)bytes_get(&reader, 4);
    ret_question->offset = (uint32_t)bytes_get(&reader, 4);
    ret_question->part_bytes_max = (uint32_t)bytes_get(&reader, 4);
    const uint64_t space = bytes_get(&reader, 2);
    value->key_len = bytes_get(&reader, 2);
    const void *key = bytes_take(&reader, value->key_len);
    if (reader.failed || space > TIERS_SPACE_SYSTEM || value->key_len == 0 ||
        value->key_len > sizeof(value->key) || value->value_len > TIERS_VALUE_BYTES_MAX ||
        (ret_question->offset > 0 && ret_question->offset >= value->value_len) ||
        ret_question->part_bytes_max == 0 || ret_question->part_bytes_max > REPAIR_PART_BYTES_MAX) {
        return false;
    }
    value->space = (enum tiers_space)space;
    memcpy(value->key, key, value->key_len);
    return true;
}

size_t repair_answer_bytes(const struct repair_answer *answer)
{
    return ANSWER_HEAD_BYTES + (size_t)answer->part_bytes;
}

void repair_answer_encode(const struct repair_answer *answer, void *frame)
{
    struct bytes_writer writer = bytes_writer_of(frame, repair_answer_bytes(answer));
    bytes_put(&writer, answer->applied_index, 8);
    bytes_put(&writer, answer->verdict, 4);
    bytes_put(&writer, answer->offset, 4);
    bytes_put(&writer, answer->part_bytes, 4);
    bytes_put_string(&writer, answer->part, answer->part_bytes);
}

bool repair_answer_decode(const void *frame, size_t bytes, struct repair_answer *ret_answer)
{
    struct bytes_reader reader = bytes_reader_of(frame, bytes);
    ret_answer->applied_index = bytes_get(&reader, 8);
    const uint64_t verdict = bytes_get(&reader, 4);
    ret_answer->offset = (uint32_t)bytes_get(&reader, 4);
    ret_answer->part_bytes = (uint32_t)bytes_get(&reader, 4);
    ret_answer->part = bytes_take(&reader, ret_answer->part_bytes);
    if (reader.failed || verdict >= REPAIR_VERDICTS_N ||
        ret_answer->part_bytes > REPAIR_PART_BYTES_MAX) {
        return false;
    }
    ret_answer->verdict = (enum repair_verdict)verdict;
    return true;
}
