/* Requests survive their frames, and damaged frames are refused. */
#include "cluster/replica/messages/member_rpc_codec.h"

#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

static struct messages_batch batch;

/* Returns the size of the shortest part of the request's frame that is accepted. */
static size_t carry(struct replica_operation *sent, struct replica_operation *got,
                    struct replica_change *buffer)
{
    size_t n = 0;
    messages_batch_begin(&batch, MESSAGES_RPC_REQUEST, 1);
    assert_true(messages_batch_encode(&batch, 1, member_rpc_code, sent));
    for (bool is_read = false; !is_read && ++n <= batch.bytes;) {
        unsigned char *part = memcpy(malloc(n), batch.payload, n);
        *got = (struct replica_operation){0};
        is_read = member_rpc_request_decode(&(struct messages_frame){.payload = part, .bytes = n},
                                            got, buffer);
        free(part);
    }
    n = n <= batch.bytes ? n : 0;
    messages_batch_free(&batch);
    batch.capacity = 0;
    return n;
}

TEST(a_change_arrives_whole_or_not_at_all)
{
    static struct replica_change buffer,
        change = {.join = {"new", "h:1", "h:2", "h:3", "0.3.0", 77, true, true},
                  .name = "old",
                  .force = true,
                  .is_begun = true};
    struct replica_operation sent = {.type = REPLICA_REPLACE, .allowed_by = 5, .change = &change},
                             got = {0};
    assert_true(carry(&sent, &got, &buffer) > 0);
    assert_int_equal(got.type, REPLICA_REPLACE);
    assert_int_equal(got.allowed_by, 5);
    assert_memory_equal(&buffer, &change, sizeof(buffer));
    change.join.name[1] = ' ';
    assert_int_equal(carry(&sent, &got, &buffer), 0);
}

TEST(a_question_arrives_whole_or_not_at_all)
{
    static struct replica_change unused;
    struct replica_operation *sent = replica_ask_new("n1", "a\0b", 3), got = {0};
    assert_int_equal(carry(sent, &got, &unused), 27);
    assert_int_equal(got.type, REPLICA_ANSWER);
    assert_memory_equal(got.message, "a\0b", 4);
    assert_false(got.is_about_checks);
    free(got.message);
    sent->is_about_checks = true;
    assert_int_equal(carry(sent, &got, &unused), 27);
    assert_true(got.is_about_checks);
    free(got.message);
    replica_operation_free(sent);
}

/* Members of earlier releases read these bytes, which follow from member_rpc_codec.h. */
TEST(frames_keep_their_layout)
{
    static struct replica_change change = {.join = {"n", "h", "r", "e", "v", 6, true, false},
                                           .name = "o",
                                           .is_begun = true,
                                           .leader_id = 7,
                                           .detail = "d"};
    static const unsigned char question[32] = {0, 0, 1, 0, 3, [8] = 5, [16] = 2, [24] = 'a', 'b'};
    static const unsigned char replacement[1264] = {
        3,   [8] = 5, [16] = 9, [24] = 6, [32] = 7, [40] = 'o', 0,   'd', 0,
        'n', 0,       'h',      0,        'r',      0,          'e', 0,   'v'};
    struct replica_operation *asked = replica_ask_new("n1", "ab", 2);
    asked->is_about_checks = true;
    asked->status = REPLICA_BUSY;
    asked->allowed_by = 5;
    messages_batch_begin(&batch, MESSAGES_RPC_REQUEST, 1);
    assert_true(messages_batch_encode(&batch, 1, member_rpc_code, asked));
    assert_true(messages_batch_encode(
        &batch, 2, member_rpc_code,
        &(struct replica_operation){.type = REPLICA_REPLACE, .allowed_by = 5, .change = &change}));
    assert_int_equal(batch.frames[1].at, sizeof(question));
    assert_memory_equal(batch.payload, question, sizeof(question));
    assert_int_equal(batch.frames[1].bytes, sizeof(replacement));
    assert_memory_equal(batch.payload + sizeof(question), replacement, sizeof(replacement));
    messages_batch_free(&batch);
    batch.capacity = 0;
    replica_operation_free(asked);
}
