/* Steps that were permitted for one catalog, and are applied to a later one. */
#include "api/consul/catalog/access_check.h"

#include "lib/test.h"

static const struct catalog_item node = {.kind = CATALOG_NODE, .node = "n"};

static struct catalog catalog_with(const char *name)
{
    const struct catalog_item service = {
        .kind = CATALOG_SERVICE, .node = "n", .id = "1", .name = name};
    struct catalog catalog = {0};
    assert_true(catalog_add(&catalog, &node) && catalog_add(&catalog, &service));
    return catalog;
}

/* The instance "1" of that service is on the node when the steps arrive. */
static enum catalog_refusal steps_apply(const struct builder *builder, const char *name)
{
    struct catalog_txn draft = {.catalog = catalog_with(name)};
    enum catalog_refusal refusal = CATALOG_ACCEPTED;
    for (size_t i = 0; i < builder->steps.size && refusal == CATALOG_ACCEPTED; i++) {
        const struct catalog_item item = builder_step_item(builder, i);
        refusal = catalog_txn_step(&draft, builder_step_verb(builder, i), &item);
    }
    catalog_txn_free(&draft);
    return refusal;
}

TEST(a_service_that_came_after_the_check_is_not_touched)
{
    const struct grants_identity identity = {.trusted = true};
    struct access_check permit = {.grants = grants_empty(), .identity = &identity, .agent = ""};
    h2o_mem_pool_t pool;
    h2o_mem_init_pool(&pool);
    struct builder builder = {.pool = &pool};
    struct catalog catalog = catalog_with("web");
    builder_step(&builder, CATALOG_REMOVE, &node);
    assert_true(access_check_steps(&permit, &catalog, &builder));
    assert_int_equal(steps_apply(&builder, "web"), CATALOG_ACCEPTED);
    assert_int_equal(steps_apply(&builder, "vault"), CATALOG_BEYOND_LIMIT);
    catalog_free(&catalog);
    h2o_mem_clear_pool(&pool);
}
