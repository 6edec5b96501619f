/* Operations and results survive the way through a batch, and damaged frames are refused. */
#include "lib/test.h"

#include "cluster/replica/messages/forward/codec.h"
#include "state/rules/rules.h"

#include <stdlib.h>
#include <string.h>

static const unsigned char *frame_of(const struct messages_batch *batch, size_t *ret_bytes)
{
    const size_t last = batch->n - 1;
    *ret_bytes = batch->frames[last].bytes;
    return batch->payload + batch->frames[last].at;
}

/* As another node reads it. */
static struct replica_operation *request_pass(struct messages_batch *batch,
                                              const struct replica_operation *operation)
{
    struct replica_operation *copy = calloc(1, sizeof(*copy));
    size_t bytes;
    assert_true(forward_request_encode(batch, 1, operation, 7));
    const unsigned char *frame = frame_of(batch, &bytes);
    assert_true(forward_request_decode(frame, bytes, copy));
    assert_int_equal(copy->type, operation->type);
    return copy;
}

TEST(requests_arrive_as_they_were_sent)
{
    struct messages_batch *batch = calloc(1, sizeof(*batch));
    struct replica_operation *asked[] = {
        replica_read_index_new(), replica_delete_new("key", 3),
        replica_put_new(&(struct replica_put){"key", 3, "value", 5}, 1),
        replica_lease_new(REPLICA_LEASE_RENEW, 12), replica_lease_new(REPLICA_LEASE_GET, 13)};
    messages_batch_begin(batch, MESSAGES_REQUESTS, 1);
    for (size_t i = 0; i < sizeof(asked) / sizeof(asked[0]); i++) {
        struct replica_operation *copy = request_pass(batch, asked[i]);
        if (copy->type == REPLICA_WRITE) {
            assert_int_equal(copy->deletes, i == 1);
            assert_int_equal(copy->wait_ms, 7);
            assert_int_equal(copy->command_bytes, asked[i]->command_bytes);
            assert_memory_equal(copy->command, asked[i]->command, copy->command_bytes);
        } else if (copy->type != REPLICA_READ_INDEX) {
            assert_int_equal(copy->lease->id, asked[i]->lease->id);
        }
        replica_operation_free(copy);
        replica_operation_free(asked[i]);
    }
    messages_batch_free(batch);
    free(batch);
}

static char *copy_of(const char *text)
{
    char *copy = strdup(text);
    assert_non_null(copy);
    return copy;
}

TEST(a_lease_arrives_with_its_keys_and_no_frame_is_read_beyond_its_end)
{
    struct messages_batch *batch = calloc(1, sizeof(*batch));
    struct replica_operation *known = replica_lease_new(REPLICA_LEASE_GET, 5);
    size_t bytes;
    known->index = 9;
    *known->lease = (struct replica_lease){.id = 5,
                                           .ttl_ms = 1000,
                                           .left_ms = 900,
                                           .text = copy_of("lock"),
                                           .text_len = 4,
                                           .keys = calloc(2, sizeof(struct tiers_key)),
                                           .n_keys = 2,
                                           .more_keys = true};
    known->lease->keys[0] = (struct tiers_key){.bytes = copy_of("first"), .len = 5};
    known->lease->keys[1] = (struct tiers_key){.bytes = copy_of("second"), .len = 6};
    messages_batch_begin(batch, MESSAGES_RESPONSES, 1);
    assert_true(forward_response_encode(batch, 1, known));
    const unsigned char *frame = frame_of(batch, &bytes);
    for (size_t n = 0; n <= bytes; n++) {
        struct replica_operation *asked = replica_lease_new(REPLICA_LEASE_GET, 5);
        unsigned char *part = malloc(n + 1); /* A checker of memory notices reads behind it */
        memcpy(part, frame, n);
        bool read = forward_response_decode(part, n, false, asked);
        free(part);
        if (n == bytes) {
            assert_true(read);
            assert_int_equal(asked->status, 0);
            assert_int_equal(asked->index, 9);
            assert_int_equal(asked->lease->ttl_ms, 1000);
            assert_int_equal(asked->lease->left_ms, 900);
            assert_string_equal(asked->lease->text, "lock");
            assert_int_equal(asked->lease->n_keys, 2);
            assert_memory_equal(asked->lease->keys[1].bytes, "second", 6);
            assert_true(asked->lease->more_keys);
        } else if (n + 8 <= bytes) { /* The end may be padding */
            assert_true(!read || asked->status != 0);
        }
        replica_operation_free(asked);
    }
    replica_operation_free(known);
    messages_batch_free(batch);
    free(batch);
}

/* The request may be sent again, and its response then fills the lease. */
TEST(a_refusal_leaves_the_lease_empty)
{
    struct messages_batch *batch = calloc(1, sizeof(*batch));
    struct replica_operation *refused = replica_lease_new(REPLICA_LEASE_GET, 5);
    struct replica_operation *asked = replica_lease_new(REPLICA_LEASE_GET, 5);
    size_t bytes;
    refused->status = REPLICA_NOT_LEADER;
    messages_batch_begin(batch, MESSAGES_RESPONSES, 1);
    assert_true(forward_response_encode(batch, 1, refused));
    const unsigned char *frame = frame_of(batch, &bytes);
    assert_true(forward_response_decode(frame, bytes, false, asked));
    assert_int_equal(asked->status, REPLICA_NOT_LEADER);
    assert_null(asked->lease->text);
    assert_null(asked->lease->keys);
    replica_operation_free(asked);
    replica_operation_free(refused);
    messages_batch_free(batch);
    free(batch);
}

TEST(a_dry_write_stays_dry_and_its_refusal_comes_back)
{
    struct messages_batch *batch = calloc(1, sizeof(*batch));
    struct replica_operation *asked = replica_delete_new("key", 3);
    size_t bytes;
    asked->is_dry = true;
    messages_batch_begin(batch, MESSAGES_REQUESTS, 1);
    struct replica_operation *copy = request_pass(batch, asked);
    assert_true(copy->is_dry && copy->deletes);

    struct rule_refusal *refusal = copy->refusal = malloc(sizeof(*refusal) + 3);
    *refusal = (struct rule_refusal){.cause = RULE_OVER_RATE,
                                     .rule = "shop/",
                                     .fault.message = "wait",
                                     .retry_after_ms = 7,
                                     .key_len = 3};
    memcpy(refusal->key, (const char[]){'k', 0, 'y'}, 3);
    copy->status = REPLICA_OVER_QUOTA;
    assert_true(forward_response_encode(batch, 1, copy));
    const unsigned char *frame = frame_of(batch, &bytes);
    for (size_t n = 0; n + 8 <= bytes; n++) {
        assert_false(forward_response_decode(frame, n, false, asked));
    }
    assert_true(forward_response_decode(frame, bytes, false, asked));
    assert_int_equal(asked->status, REPLICA_OVER_QUOTA);
    assert_int_equal(asked->refusal->cause, RULE_OVER_RATE);
    assert_int_equal(asked->refusal->retry_after_ms, 7);
    assert_string_equal(asked->refusal->rule, "shop/");
    assert_string_equal(asked->refusal->fault.message, "wait");
    assert_int_equal(asked->refusal->key_len, 3);
    assert_memory_equal(asked->refusal->key, refusal->key, 3);
    replica_operation_free(copy);
    replica_operation_free(asked);
    messages_batch_free(batch);
    free(batch);
}

/* Members of earlier releases read these bytes, which follow from codec.h. */
TEST(the_response_to_a_write_keeps_its_layout)
{
    static const unsigned char expected[48] = {
        16, [4] = 1, [8] = 2, [16] = 3, [24] = 4, [32] = 2, [36] = 5, [40] = 6};
    const struct replica_put puts[] = {{"a", 1, "", 0}, {"b", 1, "", 0}};
    struct messages_batch *batch = calloc(1, sizeof(*batch));
    struct replica_operation *done = replica_put_new(puts, 2), *asked = replica_put_new(puts, 2);
    size_t bytes;
    done->status = REPLICA_REFUSED;
    done->refused_at = 1;
    done->index = 2;
    done->revision = 3;
    done->present = 4;
    done->counts = memcpy(malloc(8), (const uint32_t[]){5, 6}, 8);
    messages_batch_begin(batch, MESSAGES_RESPONSES, 1);
    assert_true(forward_response_encode(batch, 1, done));
    const unsigned char *frame = frame_of(batch, &bytes);
    assert_int_equal(bytes, sizeof(expected));
    assert_memory_equal(frame, expected, bytes);

    /* The first operation is a request id that the asking node has added. */
    assert_true(forward_response_decode(expected, bytes, true, asked));
    assert_int_equal(asked->refused_at, 0);
    assert_int_equal(asked->counts[0], 6);
    replica_operation_free(asked);
    replica_operation_free(done);
    messages_batch_free(batch);
    free(batch);
}
