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
