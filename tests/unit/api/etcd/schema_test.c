/* The tables of etcd's messages, as the readers and writers of both forms walk them. */
#include "api/etcd/json_read.h"
#include "api/etcd/json_write.h"
#include "api/etcd/methods.h"
#include "api/etcd/proto_write.h"
#include "lib/test.h"

#include <stdlib.h>
#include <string.h>

/* Transactions contain themselves, hence the depth. */
static void table_check(const struct etcd_message *type, bool is_request, unsigned depth)
{
    for (size_t i = 0; type != NULL && depth < 4 && i < type->n; i++) {
        const struct etcd_field *field = &type->fields[i];
        for (const struct etcd_field *other = type->fields; other < field; other++) {
            assert_true(field->number == 0 || field->number != other->number);
            assert_true(field->name == NULL || other->name == NULL ||
                        strcmp(field->name, other->name) != 0);
        }
        assert_true(field->form != ETCD_FORM_CHOICE || type->choice.rule != ETCD_CHOICE_NONE);
        if (is_request) {
            assert_true(type->size <= sizeof(union etcd_request));
            assert_int_equal(field->form >= ETCD_FORM_BRACKETS, type->is_txn);
            assert_true(field->kind != ETCD_FIELD_UINT64 && field->kind != ETCD_FIELD_UINT32 &&
                        field->kind != ETCD_FIELD_STRING && field->kind != ETCD_FIELD_ROW);
        } else {
            assert_int_not_equal(field->kind, ETCD_FIELD_FLAGS);
        }
        table_check(field->message, is_request, depth + 1);
    }
}

TEST(each_table_has_only_what_its_walkers_know)
{
    table_check(&etcd_watch_request, true, 0);
    for (size_t i = 0; i < etcd_methods_n; i++) {
        table_check(etcd_methods[i].request, true, 0);
        table_check(etcd_methods[i].response, false, 0);
    }
}

/* Frees the text. */
static void text_expect(struct text *text, const char *bytes, size_t n)
{
    assert_int_equal(text->n, n);
    assert_memory_equal(text->bytes, bytes, n);
    free(text->bytes);
    *text = (struct text){0};
}
#define TEXT_EXPECT(text, literal) text_expect(text, literal, sizeof(literal) - 1)

TEST(a_transaction_in_json_has_etcds_field_numbers)
{
    static const char body[] =
        "{\"compare\":[{\"target\":\"MOD\",\"result\":1,\"version\":9,\"modRevision\":\"5\"}],"
        "\"failure\":[{\"requestRange\":{\"key\":\"YQ==\",\"sort_order\":\"DESCEND\",\"x\":1}}]}";
    struct arena arena = {0};
    struct json_reader reader = {.arena = &arena};
    struct text text = {0};
    struct kv_branch txn;
    size_t used;

    json_t *json = json_read_body(&reader, body, strlen(body), &used);
    json_read(&reader, &etcd_txn_request, json, &txn);
    assert_int_equal(reader.code, 0);
    proto_write(&text, &etcd_txn_request, &txn);
    TEXT_EXPECT(&text, "\x0a\x06\x08\x01\x10\x02\x30\x05\x1a\x07\x0a\x05\x0a\x01\x61\x28\x02");
    json_decref(json);
    arena_clear(&arena);
}

TEST(each_form_has_the_error_of_a_status_in_its_own_place)
{
    static const struct cluster_state status = {.error = "e", .is_learner = true};
    struct text text = {0};

    json_write(&text, &etcd_status_response, &status);
    TEXT_EXPECT(&text, "\"isLearner\":true,\"downgradeInfo\":{},\"errors\":[\"e\"]");
    proto_write(&text, &etcd_status_response, &status);
    TEXT_EXPECT(&text, "\x42\x01\x65\x50\x01\x6a\x00");
}

TEST(an_alarm_is_a_list_of_one)
{
    static const struct cluster_state status = {.header.member_id = 7, .alarm = 1};
    struct text text = {0};

    json_write(&text, &etcd_alarm_response, &status);
    TEXT_EXPECT(&text, "\"alarms\":[{\"memberID\":\"7\",\"alarm\":\"NOSPACE\"}]");
    proto_write(&text, &etcd_alarm_response, &status);
    TEXT_EXPECT(&text, "\x12\x04\x08\x07\x10\x01");
}

TEST(json_has_signed_numbers_as_strings)
{
    struct kv_bytes key = {"a", 1};
    const struct etcd_lease_answer lease = {
        .id = UINT64_C(1) << 63, .ttl = -1, .keys = &key, .n_keys = 1};
    struct text text = {0};

    json_write(&text, &etcd_lease_response, &lease);
    TEXT_EXPECT(&text, "\"ID\":\"-9223372036854775808\",\"TTL\":\"-1\",\"keys\":[\"YQ==\"]");
}
