/* Any bytes are refused as an item, or encode to an equal one. Each of their lines is also the body of a
 * registration, whose kind its first byte chooses. Whatever is registered, all answers are JSON.
 * A line that begins with ? is a filter: it is refused, or it and its negation share the matches. */
#include "api/consul/catalog/filter.h"
#include "api/consul/catalog/registration.h"
#include "api/consul/catalog/render.h"
#include "api/consul/decode.h"
#include "front/loop/options.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t timer_new(void *context)
{
    return ++*(uint64_t *)context;
}

static void line_translate(struct builder *builder, const uint8_t *line, size_t n)
{
    /* The client "n" is not on this machine, so nothing asks for the replica. */
    static const struct front_server_options options = {.check_networks = "10.0.0.0/8"};
    if (line[0] == 'm') {
        registration_of_maintenance(builder, "n", "",
                                    h2o_strdup(builder->pool, (const char *)line, n).base);
        return;
    }
    json_t *body = decode_body(builder, h2o_iovec_init((const char *)line + 1, n - 1));
    if (line[0] == 'c') {
        registration_of_check(builder, body, "n", &options);
    } else if (line[0] == '+') {
        registration_in_catalog(builder, body);
    } else if (line[0] == '-') {
        registration_out_of_catalog(builder, body);
    } else if (line[0] == 'b') {
        registration_of_session(builder, body, "n", "member", 1);
    } else {
        registration_of_service(builder, body, "n", &options, line[0] % 2 == 0);
    }
}

static bool match_count(void *context, const struct catalog_match *match)
{
    (void)match;
    ++*(size_t *)context;
    return true;
}

/* SIZE_MAX: the filter is refused or exhausted. */
static size_t matches_count(const struct catalog *catalog, enum catalog_subject subject,
                            enum render_shape shape, const char *opening, h2o_iovec_t text)
{
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    struct builder builder = {.pool = &pool};
    if (*opening != '\0') {
        h2o_iovec_t parts[] = {h2o_iovec_init(opening, strlen(opening)), text,
                               h2o_iovec_init(")", 1)};
        text = h2o_concat_list(&pool, parts, 3);
    }
    const struct catalog_query query = {
        .subject = subject, .name = "n", .condition = filter_new(&builder, text, shape, "dc1")};
    size_t n = 0;
    catalog_select(catalog, &query, match_count, &n);
    const bool is_whole = filter_pass_end(query.condition) && builder.status == 0;
    h2o_mem_clear_pool(&pool);
    return is_whole ? n : SIZE_MAX;
}

static void filter_check(const struct catalog *catalog, h2o_iovec_t text)
{
    static const struct {
        enum catalog_subject subject;
        enum render_shape shape;
    } kinds[] = {{CATALOG_OF_NODES, RENDER_NODES},
                 {CATALOG_OF_SERVICES, RENDER_INSTANCES},
                 {CATALOG_OF_SERVICES, RENDER_HEALTH},
                 {CATALOG_OF_NODE_SERVICES, RENDER_NODE},
                 {CATALOG_OF_CHECKS, RENDER_CHECKS}};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const enum catalog_subject subject = kinds[i].subject;
        const enum render_shape shape = kinds[i].shape;
        const size_t with = matches_count(catalog, subject, shape, "", text);
        const size_t without = matches_count(catalog, subject, shape, "not (", text);
        const size_t all = matches_count(catalog, subject, shape, "", h2o_iovec_init("", 0));
        assert(with == SIZE_MAX || without == SIZE_MAX || with + without == all);
    }
}

static void line_apply(struct catalog_txn *txn, const uint8_t *line, size_t n)
{
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    struct builder builder = {.pool = &pool, .client = "n"};
    line_translate(&builder, line, n);
    for (size_t i = 0; i < builder.steps.size && builder.status == 0; i++) {
        const struct kv_change *step = &builder.steps.entries[i];
        const struct command_op *op = &(struct command_op){
            .type = step->type == KV_CHANGE_PUT ? COMMAND_OP_PUT : COMMAND_OP_DELETE,
            .key = step->key.at,
            .key_len = step->key.n,
            .value = step->value.at,
            .value_len = step->value.n};
        struct catalog_item item;
        const bool is_valid = catalog_item_decode(op->value, op->value_len, &item);
        assert(is_valid && command_size(COMMAND_CATALOG, op, 1) > 0);
        (void)catalog_txn_step(txn, *(const unsigned char *)op->key, &item);
    }
    h2o_mem_clear_pool(&pool);
}

static void answer_check(const struct catalog_txn *txn, enum catalog_subject subject,
                         enum render_shape shape)
{
    const struct catalog_query query = {.subject = subject, .name = "n"};
    struct text json = render_answer(&txn->catalog, &query, shape, "dc1");
    json_t *root = json_loadb(json.bytes, json.n, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL);
    assert(root != NULL);
    json_decref(root);
    free(json.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct catalog_item item;
    if (catalog_item_decode(data, size, &item)) {
        const struct catalog_item *copy = catalog_item_copy(&item);
        assert(catalog_item_equal(&item, copy));
        catalog_shared_release(copy);
    }
    static const struct catalog members;
    uint64_t timer = CATALOG_TIMER_FIRST;
    struct catalog_txn txn = {.members = &members, .timer_new = timer_new, .context = &timer};
    for (size_t at = 0; at < size;) {
        const uint8_t *end = memchr(data + at, '\n', size - at);
        const size_t n = end != NULL ? (size_t)(end - data) + 1 - at : size - at;
        if (data[at] == '?') {
            filter_check(&txn.catalog, h2o_iovec_init((const char *)data + at + 1, n - 1));
        } else {
            line_apply(&txn, data + at, n);
        }
        at += n;
    }
    catalog_txn_end(&txn);
    answer_check(&txn, CATALOG_OF_NODES, RENDER_NODES);
    answer_check(&txn, CATALOG_OF_SERVICES, RENDER_NAMES);
    answer_check(&txn, CATALOG_OF_SERVICES, RENDER_INSTANCES);
    answer_check(&txn, CATALOG_OF_SERVICES, RENDER_HEALTH);
    answer_check(&txn, CATALOG_OF_NODE_SERVICES, RENDER_NODE);
    answer_check(&txn, CATALOG_OF_NODE_CHECKS, RENDER_CHECKS_BY_ID);
    catalog_txn_free(&txn);
    return 0;
}
