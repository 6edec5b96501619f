/* The cache of compiled schemas keeps its limit, and keeps ordinary schemas beside huge ones. */
#include "front/rules/schema_cache.h"

#include "lib/test.h"
#include "state/rules/change.h"

#include <stdio.h>
#include <stdlib.h>

#define RULES_N         8
#define CACHE_BYTES_MAX 100000

static struct rule *rule_new(size_t number, char *schema)
{
    char name[8];
    struct rule *rule;
    size_t bytes;

    snprintf(name, sizeof(name), "%zu", number);
    void *row = rule_row_encode(&(struct rule){.syntax = DOCUMENT_JSON, .schema = schema}, &bytes);
    assert_int_equal(rule_row_decode(name, 1, row, bytes, &rule), RULES_ACCEPTED);
    free(row);
    return rule;
}

TEST(huge_schemas_push_out_only_each_other)
{
    static struct schema_cache cache = {.bytes_max = CACHE_BYTES_MAX};
    char small[] = "{}", huge[] = "{\"pattern\":\"(ab){1000}\"}";
    struct rule *items[RULES_N];
    struct document_schema *schema;

    for (size_t i = 0; i < RULES_N; i++) {
        items[i] = rule_new(i, i == 1 ? small : huge);
    }
    const struct rules *all = rules_new(1, items, RULES_N), *one = rules_new(2, &items[1], 1);
    schema_cache_switch(&cache, all);
    for (size_t i = 0; i < RULES_N; i++) {
        assert_int_equal(schema_cache_get(&cache, items[i], &schema), DOCUMENT_FITS);
        assert_in_range(cache.bytes, document_schema_bytes(schema), CACHE_BYTES_MAX);
        rule_release(items[i]);
    }
    assert_null(cache.items[0]);
    const struct document_schema *kept = cache.items[1];
    assert_non_null(kept);

    schema_cache_switch(&cache, one);
    assert_ptr_equal(cache.items[0], kept);
    assert_int_equal(cache.bytes, document_schema_bytes(kept));
    schema_cache_switch(&cache, rules_empty());
    assert_int_equal(cache.bytes, 0);
    rules_release(all);
    rules_release(one);
}
